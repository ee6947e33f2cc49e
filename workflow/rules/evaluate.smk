# Masks and ground truth, which is read here alone, -> scores.
from lrtl.workflow.inputs.diagnosis import RUNS, Diagnoses

diagnoses = Diagnoses(paths)


rule score:
    """Score the masks of one run, a row per frame."""
    input:
        sequences=paths.every("results/datasets/{dataset}/{sequence}", scored=True),
        masks=joint.of_sets(
            paths.every(
                "results/masks/{dataset}/{experiment}/seed{seed}/{frames}{sequence}",
                scored=True,
            )
        ),
        components=joint.of_sets(
            paths.every(
                "results/components/{dataset}/{components}/seed{seed}/{frames}{sequence}.zarr",
                scored=True,
            )
        ),
    output:
        "results/scores/{dataset}/{experiment}/seed{seed}.csv",
    log:
        "logs/score/{dataset}/{experiment}/seed{seed}.log",
    benchmark:
        "benchmarks/score/{dataset}/{experiment}/seed{seed}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=frame_memory(1000),
        runtime=time_limit("score"),
    params:
        network=paths.architecture,
        corrected=paths.corrected,
        data=lambda wildcards, input: folder_of(input.sequences),
        masks=lambda wildcards, input: folder_of(input.masks),
        components=lambda wildcards, input: folder_of(input.components),
        names=lambda wildcards: ",".join(paths.sequences(wildcards.dataset, True)),
    shell:
        r"""
        lrtl score {params.masks:q} \
            --dataset {wildcards.dataset} \
            --experiment {wildcards.experiment} \
            --seed {wildcards.seed} \
            --network {params.network} \
            --data {params.data:q} \
            --names {params.names:q} \
            --components {params.components:q} \
            --out {output:q} \
            {params.corrected} \
            2>&1 | tee {log:q}
        """


rule score_snapshots:
    """Score the snapshots of one run under the paper's protocol, and plot its learning curve."""
    input:
        unpack(paths.network),
        unpack(learning.features),
        backbone_weights=paths.weights("network"),
        # A bucket passes on only declared inputs. On a disk, the job reads the snapshots that are left.
        snapshots=learning.snapshots if IN_BUCKET else [],
    output:
        scores="results/learning/{dataset}/{experiment}/seed{seed}.csv",
        plot=report(
            "results/learning/{dataset}/{experiment}/seed{seed}.png",
            caption="../report/learning.rst",
            category="Training",
            subcategory="{dataset}",
            labels={
                "product": "learning curve",
                "experiment": "{experiment}",
                "seed": "{seed}",
            },
        ),
    log:
        "logs/score_snapshots/{dataset}/{experiment}/seed{seed}.log",
    benchmark:
        "benchmarks/score_snapshots/{dataset}/{experiment}/seed{seed}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    resources:
        gpu=gpu_of("score-snapshots"),
        mem_mb=memory(8000 if ON_GPU else 3000),
        runtime=time_limit("score-snapshots"),
    params:
        device=device_flag,
        settings=learning.flags,
        corrected=paths.corrected_in_table,
        read=given("backbone_weights", "affinity_weights", "features"),
    shell:
        r"""
        lrtl score-snapshots \
            --weights {input.weights:q} \
            --sequences {input.sequences:q} \
            --out {output.scores:q} \
            --plot {output.plot:q} \
            --experiment {wildcards.experiment} \
            --seed {wildcards.seed} \
            --threads {threads} \
            {params.settings} \
            {params.corrected} \
            {params.read} \
            {params.device} \
            2>&1 | tee {log:q}
        """


rule speed:
    """Measure the frames per second of one run's network, on one sequence."""
    input:
        unpack(paths.network),
        sequence=lambda job: (
            f"results/datasets/{job.dataset}/{paths.sequences(job.dataset, True)[0]}"
        ),
        masks=paths.refined("results/objects/{dataset}/{refines}/seed{seed}/{sequence}"),
        backbone_weights=paths.weights("network"),
    output:
        "results/speed/{dataset}/{experiment}/seed{seed}.csv",
    log:
        "logs/speed/{dataset}/{experiment}/seed{seed}.log",
    benchmark:
        "benchmarks/speed/{dataset}/{experiment}/seed{seed}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    threads: THREADS
    resources:
        gpu=gpu_of("speed"),
        mem_mb=memory(8000 if ON_GPU else 2000),
        runtime=time_limit("speed"),
    params:
        device=device_flag,
        read=given("backbone_weights", "masks"),
        adapt=paths.adapt,
    shell:
        r"""
        lrtl speed \
            --weights {input.weights:q} \
            --experiment {wildcards.experiment} \
            --sequence {input.sequence:q} \
            --out {output:q} \
            --threads {threads} \
            {params.read} \
            {params.adapt} \
            {params.device} \
            2>&1 | tee {log:q}
        """


rule diagnose:
    """Compare the losses of a run's masks, the true mask and wrong ones on one sequence."""
    input:
        unpack(diagnoses.inputs),
    output:
        row="results/diagnosis/{dataset}/{experiment}/{run}/{sequence}.csv",
        picture=report(
            "results/diagnosis/{dataset}/{experiment}/{run}/{sequence}.png",
            caption="../report/diagnosis.rst",
            category="Pictures",
            subcategory="{dataset}",
            labels={
                "picture": "diagnosis of {experiment}, {run}",
                "sequence": "{sequence}",
            },
        ),
    log:
        "logs/diagnose/{dataset}/{experiment}/{run}/{sequence}.log",
    benchmark:
        "benchmarks/diagnose/{dataset}/{experiment}/{run}/{sequence}.tsv"
    wildcard_constraints:
        run=RUNS,
        sequence=WHOLE,
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=frame_memory(2000),
        runtime=time_limit("diagnose"),
    params:
        settings=diagnoses.flags,
        corrected=paths.corrected,
        read=given(
            "tracks",
            "features",
            "backbone_weights",
            "positions",
            "soft_masks",
            "masks",
        ),
    shell:
        r"""
        lrtl diagnose \
            --sequence {input.sequence:q} \
            --flow {input.flow:q} \
            --out {output.row:q} \
            --picture {output.picture:q} \
            --threads {threads} \
            {params.settings} \
            {params.corrected} \
            {params.read} \
            2>&1 | tee {log:q}
        """


rule diagnosis_table:
    """Collect the diagnoses of a run's sequences, or of their motion alone."""
    input:
        diagnoses.rows,
    output:
        table="results/diagnosis/{dataset}/{experiment}/{run}.csv",
        summary="results/diagnosis/{dataset}/{experiment}/{run}.md",
        latex="results/diagnosis/{dataset}/{experiment}/{run}.tex",
        page=report(
            "results/diagnosis/{dataset}/{experiment}/{run}.html",
            caption="../report/diagnosis_table.rst",
            category="Tables",
            subcategory="{dataset}",
            labels={"table": "diagnosis of {experiment}, {run}"},
        ),
    log:
        "logs/diagnosis_table/{dataset}/{experiment}/{run}.log",
    benchmark:
        "benchmarks/diagnosis_table/{dataset}/{experiment}/{run}.tsv"
    wildcard_constraints:
        run=RUNS,
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1000),
        runtime=time_limit("diagnosis-table"),
    params:
        remarks=diagnoses.remarks,
    shell:
        r"""
        lrtl diagnosis-table {params.remarks} \
            --rows {input:q} \
            --out {output.table:q} \
            2>&1 | tee {log:q}
        """


rule speed_table:
    """Collect the frames per second of a paper's networks."""
    input:
        tables.timed("results/speed/davis/{experiment}/seed{seed}.csv"),
    output:
        csv="results/tables/{paper}_speed.csv",
        markdown="results/tables/{paper}_speed.md",
        latex="results/tables/{paper}_speed.tex",
        page=report(
            "results/tables/{paper}_speed.html",
            caption="../report/speed.rst",
            category="Tables",
            subcategory="papers",
            labels={"table": "{paper}_speed"},
        ),
    log:
        "logs/speed_table/{paper}.log",
    benchmark:
        "benchmarks/speed_table/{paper}.tsv"
    wildcard_constraints:
        paper="|".join(TIMED),
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1000),
        runtime=time_limit("speed-table"),
    params:
        left_out=tables.untimed,
    shell:
        r"""
        lrtl speed-table {params.left_out} \
            --rows {input:q} \
            --out {output.csv:q} \
            2>&1 | tee {log:q}
        """
