# Networks trained on synthetic videos, and masks of a data set -> the same, adapted to it.


rule adapt:
    """Let a network that was trained on synthetic videos go on learning from masks of real ones."""
    input:
        unpack(partial(paths.network, begin=True)),
        sequences=paths.every("results/datasets/{dataset}/{sequence}", learnt=True),
        masks=paths.taught("results/objects/{dataset}/{taught}/seed{seed}/{sequence}"),
        flow=paths.every(
            "results/flow/{dataset}/{sequence}/{flow}.zarr",
            learnt=True,
            needed=paths.sees_flow,
        ),
        backbone_weights=paths.weights("network"),
    output:
        multiext(
            "results/runs/{dataset}/{experiment}/seed{seed}/",
            "weights.safetensors",
            "weights.safetensors.sha256",
            "metrics.csv",
            "metrics.csv.sha256",
            "config.yaml",
            "config.yaml.sha256",
        ),
    log:
        "logs/adapt/{dataset}/{experiment}/seed{seed}.log",
    benchmark:
        "benchmarks/adapt/{dataset}/{experiment}/seed{seed}.tsv"
    wildcard_constraints:
        experiment=paths.adapting(True),
    priority: 1
    conda:
        "../../envs/lrtl.yaml"
    threads: THREADS
    resources:
        gpu=gpu_of("adapt"),
        mem_mb=memory(4000 if not ON_GPU else 16000),
        runtime=time_limit("adapt", paths.flags("training")),
    params:
        device=device_flag,
        settings=paths.flags("training"),
        pace=paths.pace,
        gap=paths.other_gap,
        composes=paths.composes,
        read=given("flow", "backbone_weights"),
        out=lambda wildcards, output: folder_of(output),
    shell:
        r"""
        lrtl adapt \
            --start {input.weights:q} \
            --sequences {input.sequences:q} \
            --masks {input.masks:q} \
            --out {params.out:q} \
            --seed {wildcards.seed} \
            --threads {threads} \
            {params.settings} \
            {params.pace} \
            {params.gap} \
            {params.composes} \
            {params.read} \
            {params.device} \
            2>&1 | tee {log:q}
        """
