# A finished network and a collection of videos -> masks and ids of each, one viewer and one table.
from lrtl.workflow.inputs.collection import Closing, Predicting

predicting = Predicting(paths)


rule predict:
    """Apply the recommended network to one video, as `lrtl predict` does."""
    input:
        unpack(predicting.network),
        recording=predicting.recording,
    output:
        # The masks beside these are not declared, so that the next attempt finds them.
        # The cache checks them with `changed_masks`.
        table="results/predicted/{dataset}/videos/{sequence}/objects.csv",
        summary="results/predicted/{dataset}/videos/{sequence}/summary.json",
    log:
        "logs/predict/{dataset}/{sequence}.log",
    benchmark:
        "benchmarks/predict/{dataset}/{sequence}.tsv"
    wildcard_constraints:
        sequence="[^/]+",
    conda:
        "../../envs/lrtl.yaml"
    threads: cores_per_sequence
    resources:
        gpu=gpu_of("predict-video"),
        mem_mb=frame_memory(4000),
        runtime=time_limit("predict-video"),
    params:
        device=device_flag,
        read=given("backbone_weights"),
        settings=predicting.settings,
        out=lambda wildcards, output: folder_of(output),
    shell:
        r"""
        lrtl predict-video \
            --weights {input.weights:q} \
            --recording {input.recording:q} \
            --out {params.out:q} \
            --threads {threads} \
            {params.read} \
            {params.settings} \
            {params.device} \
            2>&1 | tee {log:q}
        """


rule predicted:
    """Join the results of a dataset's videos in one viewer and one table."""
    input:
        tables=predicting.results("objects.csv"),
        summaries=predicting.results("summary.json"),
    output:
        table="results/predicted/{dataset}/objects.csv",
        viewer="results/predicted/{dataset}/index.html",
        videos="results/predicted/{dataset}/videos.json",
    log:
        "logs/predicted/{dataset}.log",
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(2000),
        runtime=time_limit("collect"),
    params:
        names=lambda wildcards: paths.sequences(wildcards.dataset),
        out=lambda wildcards, output: folder_of(output),
    shell:
        r"""
        lrtl collect \
            --names {params.names:q} \
            --out {params.out:q} \
            2>&1 | tee {log:q}
        """


# The targets that apply that network.
for name in [n for n in paths.datasets if not workflow.is_rule(f"{n}_predicted")]:

    rule:
        name:
            f"{name}_predicted"
        input:
            expand(rules.predicted.output, dataset=name),
        localrule: True
        params:
            closing=Closing(name),
