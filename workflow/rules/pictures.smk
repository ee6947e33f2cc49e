# What can be looked at: overlay videos, contact sheets, motion, comparisons.


rule pictures:
    """Draw the overlay video and the contact sheet of one sequence."""
    input:
        sequence="results/datasets/{dataset}/{sequence}",
        masks="results/masks/{dataset}/{experiment}/seed{seed}/{sequence}",
        components=paths.every(
            "results/components/{dataset}/{components}/seed{seed}/{sequence}.zarr"
        ),
        objects="results/objects/{dataset}/{experiment}/seed{seed}/{sequence}",
    output:
        overlay="results/pictures/{dataset}/{experiment}/seed{seed}/{sequence}.mp4",
        overlay_page=report(
            "results/pictures/{dataset}/{experiment}/seed{seed}/{sequence}.html",
            caption="../report/overlay.rst",
            category="Videos",
            subcategory="{dataset}",
            labels={
                "sequence": "{sequence}",
                "experiment": "{experiment}",
                "seed": "{seed}",
            },
        ),
        sheet=report(
            "results/pictures/{dataset}/{experiment}/seed{seed}/{sequence}.png",
            caption="../report/sheet.rst",
            category="Pictures",
            subcategory="{dataset}",
            labels={
                "picture": "contact sheet",
                "sequence": "{sequence}",
                "experiment": "{experiment}",
                "seed": "{seed}",
            },
        ),
    log:
        "logs/pictures/{dataset}/{experiment}/seed{seed}/{sequence}.log",
    benchmark:
        "benchmarks/pictures/{dataset}/{experiment}/seed{seed}/{sequence}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=frame_memory(1500),
        runtime=time_limit("pictures"),
    shell:
        r"""
        lrtl pictures \
            --sequence {input.sequence:q} \
            --masks {input.masks:q} \
            --components {input.components:q} \
            --objects {input.objects:q} \
            --overlay {output.overlay:q} \
            --sheet {output.sheet:q} \
            2>&1 | tee {log:q}
        """


rule motion_sheet:
    """Draw the flow and the tracks of one sequence."""
    input:
        sequence="results/datasets/{dataset}/{sequence}",
        flow=tables.motion("results/flow/{dataset}/{sequence}/{flow}.zarr"),
        tracks=tables.motion("results/tracks/{dataset}/{sequence}/{tracks}.zarr"),
    output:
        report(
            "results/pictures/{dataset}/motion/{sequence}.png",
            caption="../report/motion.rst",
            category="Pictures",
            subcategory="{dataset}",
            labels={"picture": "motion", "sequence": "{sequence}"},
        ),
    log:
        "logs/motion_sheet/{dataset}/{sequence}.log",
    benchmark:
        "benchmarks/motion_sheet/{dataset}/{sequence}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(2000),
        runtime=time_limit("motion-sheet"),
    shell:
        r"""
        lrtl motion-sheet \
            --sequence {input.sequence:q} \
            --flow {input.flow:q} \
            --tracks {input.tracks:q} \
            --out {output:q} \
            2>&1 | tee {log:q}
        """


rule comparison:
    """Draw the experiments of a dataset side by side."""
    input:
        sequences=paths.every("results/datasets/{dataset}/{sequence}", scored=True),
        masks=joint.of_sets(
            paths.every(
                "results/masks/{dataset}/{experiment}/seed{seed}/{sequence}",
                scored=True,
            )
        ),
    output:
        report(
            "results/pictures/{dataset}_comparison.png",
            caption="../report/comparison.rst",
            category="Pictures",
            subcategory="{dataset}",
            labels={"picture": "comparison"},
        ),
    log:
        "logs/comparison/{dataset}.log",
    benchmark:
        "benchmarks/comparison/{dataset}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1500),
        runtime=time_limit("comparison"),
    params:
        runs=tables.first_runs,
        objects="",
    shell:
        r"""
        lrtl comparison \
            --sequences {input.sequences:q} \
            --runs {params.runs:q} \
            --title {wildcards.dataset} \
            {params.objects} \
            --out {output:q} \
            2>&1 | tee {log:q}
        """
