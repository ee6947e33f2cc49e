# A network that has learnt from videos -> still images, whose benchmarks are published.


rule stills:
    """Segment and score the images of one benchmark by one run's network."""
    input:
        unpack(paths.network),
        archives=lambda job: expand(
            "resources/archives/{name}", name=BENCHMARKS[job.benchmark].archives
        ),
        shares="results/foreground/{dataset}/{experiment}/seed{seed}.csv",
        backbone_weights=paths.weights("network"),
    output:
        scores="results/stills/{benchmark}/{dataset}/{experiment}/seed{seed}.csv",
        sheet=report(
            "results/stills/{benchmark}/{dataset}/{experiment}/seed{seed}.png",
            caption="../report/stills_sheet.rst",
            category="Pictures",
            subcategory="{dataset}",
            labels={
                "picture": "still images",
                "benchmark": "{benchmark}",
                "experiment": "{experiment}",
                "seed": "{seed}",
            },
        ),
    log:
        "logs/stills/{benchmark}/{dataset}/{experiment}/seed{seed}.log",
    benchmark:
        "benchmarks/stills/{benchmark}/{dataset}/{experiment}/seed{seed}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    resources:
        gpu=gpu_of("stills"),
        mem_mb=memory(8000 if ON_GPU else 2000),
        runtime=time_limit("stills"),
    params:
        device=device_flag,
        published=given("backbone_weights"),
    shell:
        r"""
        lrtl stills \
            --benchmark {wildcards.benchmark} \
            --archives {input.archives:q} \
            --weights {input.weights:q} \
            --shares {input.shares:q} \
            --out {output.scores:q} \
            --sheet {output.sheet:q} \
            --dataset {wildcards.dataset} \
            --experiment {wildcards.experiment} \
            --seed {wildcards.seed} \
            --threads {threads} \
            {params.published} \
            {params.device} \
            2>&1 | tee {log:q}
        """


rule stills_table:
    """Average the scores of still images, beside the papers' figures."""
    input:
        tables.stills(
            "results/stills/{benchmark}/{dataset}/{experiment}/seed{seed}.csv"
        ),
    output:
        table="results/{dataset}_stills.csv",
        text=multiext("results/{dataset}_stills", ".md", ".tex"),
        page=report(
            "results/{dataset}_stills.html",
            caption="../report/stills.rst",
            category="Tables",
            subcategory="{dataset}",
            labels={"table": "still images"},
        ),
    log:
        "logs/stills_table/{dataset}.log",
    benchmark:
        "benchmarks/stills_table/{dataset}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1000),
        runtime=time_limit("stills-table"),
    params:
        left_out=tables.stills_left_out,
    shell:
        r"""
        lrtl stills-table {params.left_out} \
            --scores {input:q} \
            --out {output.table:q} \
            2>&1 | tee {log:q}
        """
