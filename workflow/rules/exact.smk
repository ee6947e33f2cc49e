# Videos of rigid objects with exact trajectories, MOVi-F and its stand-in (Table 1, Figure 3).


rule exact_video:
    """Read a video of MOVi-F, or render one of movi_mini."""
    output:
        "results/movi/{dataset}/{video}.npz",
    log:
        "logs/exact_video/{dataset}/{video}.log",
    benchmark:
        "benchmarks/exact_video/{dataset}/{video}.tsv"
    wildcard_constraints:
        dataset="|".join(RIGID),
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(4000),
        runtime=time_limit("exact-video"),
    params:
        source=paths.video_source,
    shell:
        r"""
        lrtl exact-video \
            --dataset {wildcards.dataset} \
            --index {wildcards.video} \
            --out {output:q} \
            {params.source} \
            2>&1 | tee {log:q}
        """


rule exact_segment:
    """Segment one video by the trajectory loss alone, or by a baseline of Table 1."""
    input:
        "results/movi/{dataset}/{video}.npz",
    output:
        "results/movi/{dataset}/{method}/{video}.npz",
    log:
        "logs/exact_segment/{dataset}/{method}/{video}.log",
    benchmark:
        "benchmarks/exact_segment/{dataset}/{method}/{video}.tsv"
    wildcard_constraints:
        dataset="|".join(RIGID),
    conda:
        "../../envs/lrtl.yaml"
    resources:
        gpu=lambda wildcards: int(
            ON_GPU and wildcards.dataset == "movi" and wildcards.method == "lrtl"
        ),
        mem_mb=memory(lambda wildcards: 16000 if wildcards.dataset == "movi" else 2000),
        runtime=time_limit(
            "exact-segment", least=lambda job: 2880 if job.dataset == "movi" else 120
        ),
    params:
        device=device_flag,
        settings=paths.flags("movi"),
    shell:
        r"""
        lrtl exact-segment \
            --video {input:q} \
            --method {wildcards.method} \
            --out {output:q} \
            --threads {threads} \
            {params.settings} \
            {params.device} \
            2>&1 | tee {log:q}
        """


rule exact_table:
    """Average the methods' scores over videos, beside the paper's Table 1."""
    input:
        videos=tables.videos("results/movi/{dataset}/{video}.npz"),
        labels=tables.videos("results/movi/{dataset}/{method}/{video}.npz"),
    output:
        table="results/{dataset}_table.csv",
        page=report(
            "results/{dataset}_table.html",
            caption="../report/movi_table.rst",
            category="Tables",
            subcategory="{dataset}",
            labels={"table": "scores"},
        ),
        scores="results/{dataset}_frames.csv",
        text=multiext("results/{dataset}_table", ".md", ".tex"),
    log:
        "logs/exact_table/{dataset}.log",
    benchmark:
        "benchmarks/exact_table/{dataset}.tsv"
    wildcard_constraints:
        dataset="|".join(RIGID),
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(4000),
        runtime=time_limit("exact-table"),
    params:
        left_out="",
    shell:
        r"""
        lrtl exact-table {params.left_out} \
            --videos {input.videos:q} \
            --labels {input.labels:q} \
            --scores {output.scores:q} \
            --table {output.table:q} \
            2>&1 | tee {log:q}
        """


use rule exact_table as lrtl_table1 with:
    # The same for MOVi-F, among the paper's other tables.
    input:
        videos=papers.movi("results/movi/{dataset}/{video}.npz"),
        labels=papers.movi("results/movi/{dataset}/{method}/{video}.npz"),
    output:
        table="results/tables/lrtl_table1.csv",
        page="results/tables/lrtl_table1.html",
        scores="results/tables/lrtl_table1_frames.csv",
        text=multiext("results/tables/lrtl_table1", ".md", ".tex"),
    log:
        "logs/lrtl_table1.log",
    benchmark:
        "benchmarks/lrtl_table1.tsv"
    params:
        left_out=papers.movi_left_out,


rule feasibility:
    """Draw the trajectory loss of corrupted ground truth (Figure 3) and the corruptions."""
    input:
        lambda wildcards: (
            f"results/movi/{wildcards.dataset}/"
            f"{paths.settings(wildcards)['feasibility']['video']}.npz"
        ),
    output:
        figure=report(
            "results/pictures/{dataset}_feasibility.png",
            caption="../report/feasibility.rst",
            category="Pictures",
            subcategory="{dataset}",
            labels={"picture": "trajectory loss"},
        ),
        rows="results/pictures/{dataset}_feasibility.csv",
        masks=report(
            "results/pictures/{dataset}_corruptions.png",
            caption="../report/corruptions.rst",
            category="Pictures",
            subcategory="{dataset}",
            labels={"picture": "corruptions"},
        ),
    log:
        "logs/feasibility/{dataset}.log",
    benchmark:
        "benchmarks/feasibility/{dataset}.tsv"
    wildcard_constraints:
        dataset="|".join(RIGID),
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(2000),
        runtime=time_limit("feasibility"),
    params:
        settings=paths.flags("feasibility"),
    shell:
        r"""
        lrtl feasibility \
            --file {input:q} \
            --rows {output.rows:q} \
            --figure {output.figure:q} \
            --masks {output.masks:q} \
            --threads {threads} \
            {params.settings} \
            2>&1 | tee {log:q}
        """
