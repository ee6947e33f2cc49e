# Frames, flow and tracks of a data set -> a network; one run is data set x experiment x seed.


rule train:
    """Train a segmenter on every sequence of a data set."""
    input:
        sequences=paths.every("results/datasets/{dataset}/{sequence}", learnt=True),
        flow=paths.every(
            "results/flow/{dataset}/{sequence}/{flow}.zarr", learnt=True, excerpts=True
        ),
        tracks=paths.every(
            "results/tracks/{dataset}/{sequence}/{tracks}.zarr",
            learnt=True,
            needed=paths.reads_tracks,
            excerpts=True,
        ),
        features=paths.features(
            "results/features/{dataset}/{sequence}/{features}.zarr", learnt=True
        ),
        positions=paths.positions,
        backbone_weights=paths.weights("network"),
        start=paths.start,
        targets=paths.targets("results/masks/{dataset}/{targets}/seed{seed}/{sequence}"),
    output:
        weights="results/runs/{dataset}/{experiment}/seed{seed}/weights.safetensors",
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
            "metrics.csv.sha256",
            "config.yaml.sha256",
        ),
        snapshots=directory("results/runs/{dataset}/{experiment}/seed{seed}/snapshots"),
    log:
        "logs/train/{dataset}/{experiment}/seed{seed}.log",
    benchmark:
        "benchmarks/train/{dataset}/{experiment}/seed{seed}.tsv"
    wildcard_constraints:
        experiment=paths.adapting(False),
    priority: 1
    conda:
        "../../envs/lrtl.yaml"
    threads: THREADS
    resources:
        gpu=gpu_of("train"),
        mem_mb=memory(16000 if ON_GPU else 8000),
        runtime=time_limit("train", paths.flags("samples", "network", "training")),
    params:
        device=device_flag,
        settings=paths.flags("samples", "network", "losses", "training"),
        pace=paths.pace,
        gaps=paths.gaps,
        read=given(
            "tracks", "features", "backbone_weights", "start", "targets", "positions"
        ),
        out=lambda wildcards, output: folder_of(output),
    shell:
        r"""
        lrtl train \
            --sequences {input.sequences:q} \
            --flow {input.flow:q} \
            --out {params.out:q} \
            --seed {wildcards.seed} \
            --threads {threads} \
            {params.settings} \
            {params.pace} \
            {params.gaps} \
            {params.read} \
            {params.device} \
            2>&1 | tee {log:q}
        """


rule train_synthetic:
    """Train a network that sees flow, or masks, on synthetic videos."""
    input:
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
        "logs/train_synthetic/{dataset}/{experiment}/seed{seed}.log",
    benchmark:
        "benchmarks/train_synthetic/{dataset}/{experiment}/seed{seed}.tsv"
    wildcard_constraints:
        dataset=SYNTHETIC,
    priority: 1
    conda:
        "../../envs/lrtl.yaml"
    threads: THREADS
    resources:
        gpu=gpu_of("train-synthetic"),
        mem_mb=memory(5000 if not ON_GPU else 8000),
        runtime=time_limit("train-synthetic", paths.flags("network", "training")),
    params:
        device=device_flag,
        settings=paths.flags("network", "training"),
        pace=paths.pace,
        read=given("backbone_weights"),
        out=lambda wildcards, output: folder_of(output),
    shell:
        r"""
        lrtl train-synthetic \
            --out {params.out:q} \
            --seed {wildcards.seed} \
            --threads {threads} \
            {params.settings} \
            {params.pace} \
            {params.read} \
            {params.device} \
            2>&1 | tee {log:q}
        """


rule curves:
    """Draw the training curves of one run."""
    input:
        "results/runs/{dataset}/{experiment}/seed{seed}/metrics.csv",
    output:
        report(
            "results/pictures/{dataset}/{experiment}/seed{seed}_curves.png",
            caption="../report/curves.rst",
            category="Training",
            subcategory="{dataset}",
            labels={
                "product": "curves",
                "experiment": "{experiment}",
                "seed": "{seed}",
            },
        ),
    log:
        "logs/curves/{dataset}/{experiment}/seed{seed}.log",
    benchmark:
        "benchmarks/curves/{dataset}/{experiment}/seed{seed}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1000),
        runtime=time_limit("show"),
    shell:
        r"""
        lrtl show {input:q} --out {output:q} \
            2>&1 | tee {log:q}
        """
