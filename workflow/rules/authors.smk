# A checkpoint of the papers' authors -> its score under their protocol, which no preset changes.

AUTHORS_BACKBONE = "resources/weights/dino_vitbase8_pretrain.pth"


rule convert_checkpoint:
    """Convert a checkpoint of LRTL or GWM into a run."""
    input:
        checkpoint="resources/weights/{checkpoint}.pth",
        backbone_weights=AUTHORS_BACKBONE,
    output:
        directory("results/converted/{checkpoint}"),
    log:
        "logs/convert_checkpoint/{checkpoint}.log",
    benchmark:
        "benchmarks/convert_checkpoint/{checkpoint}.tsv"
    wildcard_constraints:
        checkpoint="[^/]+",
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(4000),
        runtime=time_limit("convert"),
    shell:
        r"""
        lrtl convert {input.checkpoint:q} \
            --out {output:q} \
            --backbone-weights {input.backbone_weights:q} \
            2>&1 | tee {log:q}
        """


rule score_checkpoint:
    """Score a converted checkpoint under the paper's protocol, beside the score in its file."""
    input:
        run="results/converted/{checkpoint}",
        sequences=paths.every("results/datasets/{dataset}/{sequence}", scored=True),
        backbone_weights=AUTHORS_BACKBONE,
        affinity_weights="resources/weights/dino_deitsmall8_pretrain.pth",
    output:
        scores="results/authors/{dataset}/{checkpoint}.csv",
        summary="results/authors/{dataset}/{checkpoint}.md",
        plot="results/authors/{dataset}/{checkpoint}.png",
    log:
        "logs/score_checkpoint/{dataset}/{checkpoint}.log",
    benchmark:
        "benchmarks/score_checkpoint/{dataset}/{checkpoint}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    threads: MAX_THREADS
    resources:
        gpu=gpu_of("score-snapshots"),
        mem_mb=memory(6000),
        runtime=time_limit("score-snapshots", least=60 if ON_GPU else 720),
    params:
        device=device_flag,
        read=given("backbone_weights", "affinity_weights"),
    shell:
        r"""
        lrtl score-snapshots \
            --weights {input.run:q}/weights.safetensors \
            --sequences {input.sequences:q} \
            --out {output.scores:q} \
            --plot {output.plot:q} \
            --experiment={wildcards.checkpoint:q} \
            --affinity dino_vits8 \
            --affinity-floor 1e-6 \
            --threads {threads} \
            {params.read} \
            {params.device} \
            2>&1 | tee {log:q}
        """
