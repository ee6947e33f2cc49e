# Frames -> features of a frozen backbone, one Zarr store per sequence and input size.


rule features:
    """Compute the DINOv2 features of one sequence, once for all experiments and seeds."""
    input:
        sequence="results/datasets/{dataset}/{sequence}",
        weights="resources/weights/dinov2_small.safetensors",
    output:
        directory("results/features/{dataset}/{sequence}/dinov2-{height}x{width}.zarr"),
    log:
        "logs/features/{dataset}/{sequence}/dinov2-{height}x{width}.log",
    wildcard_constraints:
        height="[0-9]+",
        width="[0-9]+",
    priority: 1
    conda:
        "../../envs/lrtl.yaml"
    resources:
        gpu=int(ON_GPU),
        mem_mb=memory(4000 if ON_GPU else 2000),
        runtime="2h",
    shell:
        r"""
        lrtl features \
            --sequence {input.sequence:q} \
            --weights {input.weights:q} \
            --out {output:q} \
            --size {wildcards.height} {wildcards.width} \
            --threads {threads} \
            2>&1 | tee {log:q}
        """
