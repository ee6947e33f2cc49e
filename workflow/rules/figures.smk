# Figures of papers: the rows of a table side by side, and the inside of a network that refines.


use rule comparison as paper_comparison with:
    # Draw the objects of the rows of a paper's table side by side, on any data set.
    input:
        sequences=paths.every("results/datasets/{dataset}/{sequence}", scored=True),
        masks=joint.of_sets(
            tables.drawn(
                "results/objects/{dataset}/{experiment}/seed{seed}/{sequence}"
            )
        ),
    output:
        "results/pictures/{dataset}/{table}.png",
    log:
        "logs/paper_comparison/{dataset}/{table}.log",
    benchmark:
        "benchmarks/paper_comparison/{dataset}/{table}.tsv"
    wildcard_constraints:
        table="|".join(config["paper_tables"]),
    params:
        runs=tables.first_runs,
        objects="--objects",


use rule paper_comparison as paper_masks with:
    # The same for their foregrounds.
    input:
        sequences=paths.every("results/datasets/{dataset}/{sequence}", scored=True),
        masks=joint.of_sets(
            tables.drawn("results/masks/{dataset}/{experiment}/seed{seed}/{sequence}")
        ),
    output:
        "results/pictures/{dataset}/{table}_masks.png",
    log:
        "logs/paper_masks/{dataset}/{table}.log",
    benchmark:
        "benchmarks/paper_masks/{dataset}/{table}.tsv"
    params:
        runs=tables.first_runs,
        objects="",


rule refinement_sheet:
    """Draw what the selector and the corrector make of the objects of one sequence."""
    input:
        unpack(paths.network),
        sequence="results/datasets/{dataset}/{sequence}",
        masks=paths.refined("results/objects/{dataset}/{refines}/seed{seed}/{sequence}"),
        backbone_weights=paths.weights("network"),
    output:
        "results/pictures/{dataset}/{experiment}/seed{seed}/refinement/{sequence}.png",
    log:
        "logs/refinement_sheet/{dataset}/{experiment}/seed{seed}/{sequence}.log",
    benchmark:
        "benchmarks/refinement_sheet/{dataset}/{experiment}/seed{seed}/{sequence}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    resources:
        gpu=gpu_of("refinement-sheet"),
        mem_mb=memory(8000 if ON_GPU else 2000),
        runtime=time_limit("refinement-sheet"),
    params:
        device=device_flag,
        read=given("backbone_weights", "masks"),
        adapt=paths.adapt,
    shell:
        r"""
        lrtl refinement-sheet \
            --weights {input.weights:q} \
            --sequence {input.sequence:q} \
            --out {output:q} \
            --threads {threads} \
            {params.read} \
            {params.adapt} \
            {params.device} \
            2>&1 | tee {log:q}
        """
