# From videos to result tables, in the order in which a frame goes through it:
#
#   resources/archives/{archive}  resources/weights/{file}                    rules/data.smk
#   results/datasets/{dataset}/{sequence}/                      frames, masks
#   results/excerpts/{dataset}/{sequence}/{excerpts}.json                     rules/excerpts.smk
#   results/flow/{dataset}/{sequence}/{flow}.zarr                             rules/motion.smk
#   results/tracks/{dataset}/{sequence}/{tracks}.zarr
#   results/features/{dataset}/{sequence}/{features}.zarr                     rules/features.smk
#   results/runs/{dataset}/{experiment}/seed{seed}/             a network     rules/train.smk
#                                                  self-trained               rules/self_training.smk
#                                                  adapted to a data set      rules/adapt.smk
#   results/predicted/{dataset}/                                its masks     rules/predict.smk
#   results/components/{dataset}/{experiment}/seed{seed}/{sequence}.zarr      rules/masks.smk
#   results/masks/...  results/objects/...                      indexed PNGs
#   results/scores/{dataset}/{experiment}/seed{seed}.csv                      rules/evaluate.smk
#   results/{dataset}_table.csv                                               rules/tables.smk
#   results/authors/{dataset}/{checkpoint}.csv                  their score   rules/authors.smk
#   results/stills/...  results/{dataset}_stills.csv            still images  rules/stills.smk
#   results/object_scores/...  results/{dataset}_objects.csv    objects       rules/objects.smk
#   results/tables/{table}.csv                   of papers                    rules/papers.smk
#   results/{paper}_paper.html                   a whole paper
#   results/pictures/...                                                      rules/pictures.smk
#                                                of papers                    rules/figures.smk
#   results/movi/...                             videos with exact tracks     rules/exact.smk
from snakemake.utils import min_version

from lrtl.datasets.registry import DATASETS  # for rules that users add
from lrtl.workflow.setup import configure

min_version("9.27")


report: "workflow/report/workflow.rst"


configure(workflow, config)


# Every table of every dataset in the config.
rule all:
    default_target: True
    input:
        expand("results/{dataset}_table.csv", dataset=config["tables"]),
    localrule: True


include: "workflow/rules/common.smk"
include: "workflow/rules/data.smk"
include: "workflow/rules/excerpts.smk"
include: "workflow/rules/motion.smk"
include: "workflow/rules/features.smk"
include: "workflow/rules/train.smk"
include: "workflow/rules/self_training.smk"
include: "workflow/rules/predict.smk"
include: "workflow/rules/adapt.smk"
include: "workflow/rules/masks.smk"
include: "workflow/rules/evaluate.smk"
include: "workflow/rules/tables.smk"
include: "workflow/rules/authors.smk"
include: "workflow/rules/stills.smk"
include: "workflow/rules/objects.smk"
include: "workflow/rules/papers.smk"
include: "workflow/rules/pictures.smk"
include: "workflow/rules/figures.smk"
include: "workflow/rules/exact.smk"


TARGETS = [name for name in paths.datasets if name != "clips"]  # that of `lrtl segment`


# A target for everything of a dataset. A folder that is named like a rule has none.
for name in [n for n in (*TARGETS, *RIGID) if not workflow.is_rule(n)]:

    rule:
        name:
            name
        input:
            partial(tables.products, name),
        localrule: True


# Targets for a part of a dataset: the pictures of its excerpts, and the recommended network.
for part, outputs in {
    "excerpts": tables.any_excerpts,
    "self_trained": tables.self_trained,
}.items():
    for name in [n for n in TARGETS if not workflow.is_rule(f"{n}_{part}")]:

        rule:
            name:
                f"{name}_{part}"
            input:
                partial(outputs, name),
            localrule: True
            message:
                f"Done. Look at the pictures in results/pictures/{name}/."


# A target for only that network. The call ends with the text of `closing`.
for name in [n for n in TARGETS if not workflow.is_rule(f"{n}_network")]:

    rule:
        name:
            f"{name}_network"
        input:
            partial(tables.network, name),
        localrule: True
        params:
            closing=tables.usage(name),
