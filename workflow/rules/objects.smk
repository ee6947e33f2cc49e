# Objects with ids, and ground truth that has them -> J and F of each.


rule score_objects:
    """Score the objects of one run, a row for each."""
    input:
        sequences=paths.every("results/datasets/{dataset}/{sequence}", scored=True),
        objects=joint.of_sets(
            paths.every(
                "results/objects/{dataset}/{experiment}/seed{seed}/{sequence}",
                scored=True,
            )
        ),
    output:
        "results/object_scores/{dataset}/{experiment}/seed{seed}.csv",
    log:
        "logs/score_objects/{dataset}/{experiment}/seed{seed}.log",
    benchmark:
        "benchmarks/score_objects/{dataset}/{experiment}/seed{seed}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=frame_memory(1000),
        runtime=time_limit("score-objects"),
    params:
        data=lambda wildcards, input: folder_of(input.sequences),
        objects=lambda wildcards, input: folder_of(input.objects),
        names=lambda wildcards: ",".join(paths.sequences(wildcards.dataset, True)),
        corrected=paths.corrected_in_table,
        row=paths.row_name,
    shell:
        r"""
        lrtl score-objects {params.objects:q} \
            --dataset {wildcards.dataset} \
            --experiment {params.row:q} \
            --seed {wildcards.seed} \
            --data {params.data:q} \
            --names {params.names:q} \
            --out {output:q} \
            {params.corrected} \
            2>&1 | tee {log:q}
        """


rule score_selection:
    """Score how well a network that refines tells the good masks of objects from the bad ones."""
    input:
        unpack(paths.network),
        sequences=paths.every("results/datasets/{dataset}/{sequence}", scored=True),
        objects=paths.judged(
            "results/objects/{dataset}/{refines}/seed{seed}/{sequence}"
        ),
        backbone_weights=paths.weights("network"),
    output:
        "results/selection/{dataset}/{experiment}/seed{seed}.csv",
    log:
        "logs/score_selection/{dataset}/{experiment}/seed{seed}.log",
    benchmark:
        "benchmarks/score_selection/{dataset}/{experiment}/seed{seed}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    threads: THREADS
    resources:
        gpu=gpu_of("score-selection"),
        mem_mb=memory(8000 if ON_GPU else 2000),
        runtime=time_limit("score-selection"),
    params:
        device=device_flag,
        data=lambda wildcards, input: folder_of(input.sequences),
        objects=lambda wildcards, input: folder_of(input.objects),
        names=lambda wildcards: ",".join(paths.sequences(wildcards.dataset, True)),
        published=given("backbone_weights"),
    shell:
        r"""
        lrtl score-selection \
            --weights {input.weights:q} \
            --objects {params.objects:q} \
            --dataset {wildcards.dataset} \
            --experiment {wildcards.experiment} \
            --seed {wildcards.seed} \
            --data {params.data:q} \
            --names {params.names:q} \
            --out {output:q} \
            --threads {threads} \
            {params.published} \
            {params.device} \
            2>&1 | tee {log:q}
        """


rule objects_table:
    """Average the scores of objects over all of a data set."""
    input:
        paths.every("results/object_scores/{dataset}/{experiment}/seed{seed}.csv"),
    output:
        table="results/{dataset}_objects.csv",
        text=multiext("results/{dataset}_objects", ".md", ".tex"),
        page=report(
            "results/{dataset}_objects.html",
            caption="../report/objects.rst",
            category="Tables",
            subcategory="{dataset}",
            labels={"table": "objects"},
        ),
    log:
        "logs/objects_table/{dataset}.log",
    benchmark:
        "benchmarks/objects_table/{dataset}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1000),
        runtime=time_limit("objects-table"),
    params:
        order=tables.order,
        published=tables.remarks,
    shell:
        r"""
        lrtl objects-table \
            --scores {input:q} \
            --out {output.table:q} \
            {params.published} \
            2>&1 | tee {log:q}
        """
