# Frames -> flow at several gaps and point tracks, one Zarr store per sequence. Both may be shared
# between workflows with `--cache flow tracks`, which a `benchmark` would forbid.
from lrtl.workflow.inputs.large_frames import large_frames
from lrtl.workflow.inputs.own_motion import Imported

own_flow, own_tracks = Imported(paths, "flow"), Imported(paths, "tracks")
tracker_of = partial(paths.method, "tracks")
flow_gpu = lambda wildcards: int(ON_GPU and bool(paths.weights("flow")(wildcards)))
frames_1080p = lambda wildcards: large_frames(paths, wildcards)
# On a CPU, each thread holds up to 4 GiB of the correlations of such frames.
cpu_flow_memory = lambda job: (
    6000 * cores_per_sequence(job) if frames_1080p(job) else 2000
)
# A user's own tracker may run a network too.
is_learned = (
    lambda job: tracker_of(job).weights or tracker_of(job) not in TRACKERS.values()
)
tracks_gpu = lambda job: int(ON_GPU and bool(is_learned(job) or paths.matched(job)))
links_frames = lambda job: tracker_of(job) == TRACKERS["long_dis"] or paths.matched(job)
tracks_memory = lambda job: (
    4000 if links_frames(job) else 16000 if is_learned(job) else 2000
)


rule flow:
    """Estimate the optical flow of one sequence at every gap."""
    input:
        sequence="results/datasets/{dataset}/{sequence}",
        large_frames=frames_1080p,
        weights=paths.weights("flow"),
        imported=own_flow.files,
        positions=paths.positions,
        parts=paths.parts("results/flow/{dataset}/{sequence}/{flow}.part{part}"),
    output:
        directory("results/flow/{dataset}/{sequence}/{flow}.zarr"),
    log:
        "logs/flow/{dataset}/{sequence}/{flow}.log",
    priority: long_first(1)  # trainings take longest: what they need goes first
    conda:
        "../../envs/lrtl.yaml"
    threads: cores_per_sequence if not ON_GPU else GPU_THREADS
    resources:
        gpu=flow_gpu,
        mem_mb=memory(8000 if ON_GPU else cpu_flow_memory),
        runtime=time_limit("flow", paths.flags("flow"), flow_gpu, config["split"]),
    params:
        device=device_flag,
        settings=paths.flags("flow"),
        folder=own_flow.folder,
        weights=given("weights", "positions", "large_frames"),
        store=lambda wildcards, output: output[0],
        part="",
    shell:
        r"""
        lrtl flow {params.part} \
            --sequence {input.sequence:q} \
            --out {params.store:q} \
            --threads {threads} \
            {params.settings} \
            {params.weights} \
            {params.folder} \
            {params.device} \
            2>&1 | tee {log:q}
        """


use rule flow as flow_part with:
    # One of the jobs that share a sequence; they fill one partial store, which `flow` finishes.
    input:
        sequence="results/datasets/{dataset}/{sequence}",
        large_frames=frames_1080p,
        weights=paths.weights("flow"),
        imported=own_flow.files,
        positions=paths.positions,
    output:
        temp(touch("results/flow/{dataset}/{sequence}/{flow}.part{part}")),
    log:
        "logs/flow/{dataset}/{sequence}/{flow}.part{part}.log",
    benchmark:
        "benchmarks/flow/{dataset}/{sequence}/{flow}.part{part}.tsv"
    params:
        device=device_flag,
        settings=paths.flags("flow"),
        folder=own_flow.folder,
        weights=given("weights", "positions", "large_frames"),
        store="results/flow/{dataset}/{sequence}/{flow}.zarr",
        part=lambda wildcards: f"--part {wildcards.part}/{config['split']}",


rule tracks:
    """Track the query grid of every frame of one sequence."""
    input:
        unpack(paths.matched),
        source=paths.tracked,
        weights=paths.weights("tracks"),
        imported=own_tracks.files,
        positions=paths.positions,
        parts=paths.parts("results/tracks/{dataset}/{sequence}/{tracks}.part{part}"),
    output:
        directory("results/tracks/{dataset}/{sequence}/{tracks}.zarr"),
    log:
        "logs/tracks/{dataset}/{sequence}/{tracks}.log",
    priority: long_first(2)  # they need the most of a GPU, so that trouble shows early
    conda:
        lambda wildcards: f"../../envs/{tracker_of(wildcards).environment}.yaml"
    resources:
        gpu=tracks_gpu,
        mem_mb=memory(tracks_memory),
        runtime=time_limit("tracks", paths.flags("tracks"), tracks_gpu, config["split"]),
    params:
        device=device_flag,
        settings=paths.flags("tracks"),
        folder=own_tracks.folder,
        read=paths.tracking,
        store=lambda wildcards, output: output[0],
        part="",
    shell:
        r"""
        lrtl tracks {params.part} \
            --source {input.source:q} \
            --out {params.store:q} \
            --threads {threads} \
            {params.settings} \
            {params.read} \
            {params.folder} \
            {params.device} \
            2>&1 | tee {log:q}
        """


use rule tracks as tracks_part with:
    # One of the jobs that share a sequence; they fill one partial store, which `tracks` finishes.
    input:
        unpack(paths.matched),
        source=paths.tracked,
        weights=paths.weights("tracks"),
        imported=own_tracks.files,
        positions=paths.positions,
    output:
        temp(touch("results/tracks/{dataset}/{sequence}/{tracks}.part{part}")),
    log:
        "logs/tracks/{dataset}/{sequence}/{tracks}.part{part}.log",
    benchmark:
        "benchmarks/tracks/{dataset}/{sequence}/{tracks}.part{part}.tsv"
    params:
        device=device_flag,
        settings=paths.flags("tracks"),
        folder=own_tracks.folder,
        read=paths.tracking,
        store="results/tracks/{dataset}/{sequence}/{tracks}.zarr",
        part=lambda wildcards: f"--part {wildcards.part}/{config['split']}",
