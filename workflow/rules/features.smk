# Frames -> features of a frozen backbone, one Zarr store per sequence and input size. A name
# such as dinov2-420x756-0.12 also has `network.encoded_fraction`, and dinov2-280x504.3x0-1-5-6 has
# only the excerpts of training.

FEATURE_FLAGS = {"": "", "-": "--encoded-fraction={}", ".": "--excerpts={}"}
encoded_flag = lambda job: FEATURE_FLAGS[job.fraction[:1]].format(job.fraction[1:])
feature_flags = lambda job: f"--size {job.height} {job.width} {encoded_flag(job)}"


rule features:
    """Compute the DINOv2 features of one sequence, once for all experiments and seeds."""
    input:
        sequence="results/datasets/{dataset}/{sequence}",
        weights="resources/weights/dinov2_small.safetensors",
        positions=paths.positions,
    output:
        directory(
            "results/features/{dataset}/{sequence}/dinov2-{height}x{width}{fraction}.zarr"
        ),
    log:
        "logs/features/{dataset}/{sequence}/dinov2-{height}x{width}{fraction}.log",
    wildcard_constraints:
        height="[0-9]+",
        width="[0-9]+",
        fraction=r"(?:-0\.[0-9]+|\.{})?".format(EXCERPTS),
    priority: 1
    conda:
        "../../envs/lrtl.yaml"
    threads: cores_per_sequence
    resources:
        gpu=gpu_of("features"),
        mem_mb=memory(4000 if ON_GPU else 2000),
        runtime=time_limit("features", feature_flags),
    params:
        device=device_flag,
        encoded=encoded_flag,
        read=given("positions"),
    shell:
        r"""
        lrtl features \
            --sequence {input.sequence:q} \
            --weights {input.weights:q} \
            --out {output:q} \
            --size {wildcards.height} {wildcards.width} \
            --threads {threads} \
            {params.encoded} \
            {params.read} \
            {params.device} \
            2>&1 | tee {log:q}
        """
