# The masks of teachers -> a network. This is our addition, and reads no motion.


rule self_train:
    """Train a segmenter on its teachers' masks of a few frames of each video."""
    input:
        unpack(teaching.footage),
        unpack(teaching.corrections),
        sequences=teaching.frames,
        features=teaching.features,
        targets=teaching.targets,
        proposals=teaching.proposals,
        backbone_weights=paths.weights("network"),
        start=paths.start,
    output:
        weights="results/runs/{dataset}/{experiment}/seed{seed}/weights.safetensors",
        fixed_camera="results/runs/{dataset}/{experiment}/seed{seed}/fixed_camera.safetensors",
        metrics="results/runs/{dataset}/{experiment}/seed{seed}/metrics.csv",
        config=report(
            "results/runs/{dataset}/{experiment}/seed{seed}/config.yaml",
            caption="../report/settings.rst",
            category="Training",
            subcategory="{dataset}",
            labels={
                "product": "settings",
                "experiment": "{experiment}",
                "seed": "{seed}",
            },
        ),
        sums=multiext(
            "results/runs/{dataset}/{experiment}/seed{seed}/",
            "weights.safetensors.sha256",
            "fixed_camera.safetensors.sha256",
            "metrics.csv.sha256",
            "config.yaml.sha256",
        ),
        snapshots=directory("results/runs/{dataset}/{experiment}/seed{seed}/snapshots"),
    log:
        "logs/self_train/{dataset}/{experiment}/seed{seed}.log",
    benchmark:
        "benchmarks/self_train/{dataset}/{experiment}/seed{seed}.tsv"
    wildcard_constraints:
        experiment=paths.self_training(),
    priority: 1
    conda:
        "../../envs/lrtl.yaml"
    threads: THREADS
    resources:
        gpu=gpu_of("self-train"),
        mem_mb=memory(16000 if ON_GPU else 8000),
        runtime=time_limit("self-train", paths.flags("samples", "network", "training")),
    params:
        device=device_flag,
        settings=paths.flags("samples", "network", "losses", "training"),
        steps=teaching.steps,
        pace=paths.pace,
        read=given("features", "backbone_weights", "start", "footage", "footage_masks"),
        corrections=given("corrections", "videos"),
        out=lambda wildcards, output: folder_of(output),
    shell:
        r"""
        lrtl self-train \
            --sequences {input.sequences:q} \
            --targets {input.targets:q} \
            --proposals {input.proposals:q} \
            --out {params.out:q} \
            --seed {wildcards.seed} \
            --threads {threads} \
            {params.settings} \
            {params.steps} \
            {params.pace} \
            {params.read} \
            {params.corrections} \
            {params.device} \
            2>&1 | tee {log:q}
        """
