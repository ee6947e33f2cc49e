# A network -> soft components -> the foreground -> objects. Whoever proposes components joins here.
from lrtl.settings.steps import may_read_flow
from lrtl.workflow.joint.processes import Processes

merge_gpu = lambda wildcards: int(ON_GPU and paths.merges_by_network(wildcards))
merge_reads_flow = lambda job: may_read_flow(
    paths.settings(job)["merge"], bool(paths.prior(job))
)
component_inputs = PerSequence(
    joint.members_of("components"),
    sequence="results/datasets/{dataset}/{sequence}",
    backbone_weights=paths.weights("network"),
    features=paths.features("results/features/{dataset}/{sequence}/{features}.zarr"),
    flow=paths.every(
        "results/flow/{dataset}/{sequence}/{inference_flow}.zarr",
        needed=paths.sees_flow,
    ),
    masks=paths.refined("results/objects/{dataset}/{refines}/seed{seed}/{sequence}"),
)
merge_inputs = PerSequence(
    joint.members_of("merge"),
    components=paths.every(
        "results/components/{dataset}/{components}/seed{seed}/{sequence}.zarr"
    ),
    sequence="results/datasets/{dataset}/{sequence}",
    flow=paths.every(
        "results/flow/{dataset}/{sequence}/{inference_flow}.zarr",
        needed=merge_reads_flow,
    ),
    affinity_weights=paths.weights("affinity"),
    refinement_weights=paths.weights("refinement"),
    outline_weights=paths.weights("outlines"),
    tracking_weights=paths.weights("tracking"),
    prior_weights=paths.prior,
    fixed_camera_weights=paths.fixed_camera,
    proposals=paths.proposed("results/components/{dataset}/{run}/{sequence}.zarr"),
    features=paths.features(
        "results/features/{dataset}/{sequence}/{features}.zarr", merging=True
    ),
)
object_inputs = PerSequence(
    joint.members_of("objects"),
    sequence="results/datasets/{dataset}/{sequence}",
    masks="results/masks/{dataset}/{experiment}/seed{seed}/{sequence}",
    tracks=paths.every("results/tracks/{dataset}/{sequence}/{tracks}.zarr"),
    components=paths.every(
        "results/components/{dataset}/{components}/seed{seed}/{sequence}.zarr",
        needed=paths.tells_apart,
    ),
)
processes = partial(Processes, joint, most=GPU_THREADS if ON_GPU else MAX_THREADS)
component_processes = processes(
    "components",
    alone=cores_per_sequence,
    megabytes=lambda _job, _input, attempt: attempt * (8000 if ON_GPU else 2000),
    gpu=lambda _job: gpu_of("components"),
)
merge_processes = processes(
    "merge",
    alone=cores_per_sequence,
    megabytes=frame_memory(4000 if ON_GPU else 2000),
    gpu=merge_gpu,
)
object_processes = processes(
    "objects", alone=lambda _job: 1, megabytes=frame_memory(2000), gpu=lambda _job: 0
)
all_masks = paths.every("results/masks/{dataset}/{experiment}/seed{seed}/{sequence}")
all_components = paths.every(
    "results/components/{dataset}/{components}/seed{seed}/{sequence}.zarr"
)


rule components:
    """Predict the components of a sequence or a set, once for all ways of merging them."""
    input:
        unpack(paths.network),
        unpack(component_inputs.inputs),
    output:
        directory(
            "results/components/{dataset}/{experiment}/seed{seed}/{sequence}.zarr"
        ),
    log:
        "logs/components/{dataset}/{experiment}/seed{seed}/{sequence}.log",
    benchmark:
        "benchmarks/components/{dataset}/{experiment}/seed{seed}/{sequence}.tsv"
    wildcard_constraints:
        sequence=SEQUENCE_OR_SET,
    conda:
        "../../envs/lrtl.yaml"
    threads: component_processes.threads
    resources:
        gpu=gpu_of("components"),
        mem_mb=component_processes.memory,
        runtime=time_limit("components", paths.adapt),
    params:
        device=device_flag,
        read=component_inputs.flags,
        gap=paths.gap,
        adapt=paths.adapt,
        mirrored=paths.mirrored,
        second_look=paths.second_look,
    shell:
        r"""
        lrtl components \
            --weights {input.weights:q} \
            --out {output:q} \
            --threads {threads} \
            {params.read} \
            {params.gap} \
            {params.adapt} \
            {params.mirrored} \
            {params.second_look} \
            {params.device} \
            2>&1 | tee {log:q}
        """


rule merge:
    """Merge the components of a sequence or a set to the foreground."""
    input:
        unpack(merge_inputs.inputs),
    output:
        directory("results/masks/{dataset}/{experiment}/seed{seed}/{sequence}"),
    log:
        "logs/merge/{dataset}/{experiment}/seed{seed}/{sequence}.log",
    benchmark:
        "benchmarks/merge/{dataset}/{experiment}/seed{seed}/{sequence}.tsv"
    wildcard_constraints:
        sequence=SEQUENCE_OR_SET,
    conda:
        "../../envs/lrtl.yaml"
    threads: merge_processes.threads
    resources:
        gpu=merge_gpu,
        mem_mb=merge_processes.memory,
        runtime=time_limit("merge", paths.flags("merge"), merge_gpu),
    params:
        device=device_flag,
        settings=paths.flags("merge"),
        individuals=paths.count,
        gap=paths.gap,
        read=merge_inputs.flags,
    shell:
        r"""
        lrtl merge \
            --out {output:q} \
            --threads {threads} \
            {params.settings} \
            {params.individuals} \
            {params.gap} \
            {params.read} \
            {params.device} \
            2>&1 | tee {log:q}
        """


rule foreground:
    """Say how much of each component of one run became foreground, for images without motion."""
    input:
        masks=joint.of_sets(all_masks),
        components=joint.of_sets(all_components),
    output:
        "results/foreground/{dataset}/{experiment}/seed{seed}.csv",
    log:
        "logs/foreground/{dataset}/{experiment}/seed{seed}.log",
    benchmark:
        "benchmarks/foreground/{dataset}/{experiment}/seed{seed}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=frame_memory(1000),
        runtime=time_limit("foreground"),
    params:
        masks=joint.spelled_out("masks", all_masks),
        components=joint.spelled_out("components", all_components),
    shell:
        r"""
        lrtl foreground \
            --masks {params.masks:q} \
            --components {params.components:q} \
            --out {output:q} \
            2>&1 | tee {log:q}
        """


rule run_foreground:
    """Copy that table into the folder of its run, which can then predict on another machine."""
    input:
        "results/foreground/{dataset}/{experiment}/seed{seed}.csv",
    output:
        "results/runs/{dataset}/{experiment}/seed{seed}/foreground.csv",
    log:
        "logs/run_foreground/{dataset}/{experiment}/seed{seed}.log",
    localrule: True
    conda:
        "../../envs/lrtl.yaml"
    shell:
        "cp {input:q} {output:q} 2> {log:q} && rm -f {output:q}.sha256"


rule objects:
    """Part the foreground of a sequence or a set into objects whose ids stay the same."""
    input:
        unpack(object_inputs.inputs),
    output:
        directory("results/objects/{dataset}/{experiment}/seed{seed}/{sequence}"),
    log:
        "logs/objects/{dataset}/{experiment}/seed{seed}/{sequence}.log",
    benchmark:
        "benchmarks/objects/{dataset}/{experiment}/seed{seed}/{sequence}.tsv"
    wildcard_constraints:
        sequence=SEQUENCE_OR_SET,
    conda:
        "../../envs/lrtl.yaml"
    threads: object_processes.threads
    resources:
        mem_mb=object_processes.memory,
        runtime=time_limit("objects"),
    params:
        settings=paths.flags("objects"),
        read=object_inputs.flags,
    shell:
        r"""
        lrtl objects \
            --out {output:q} \
            --threads {threads} \
            {params.settings} \
            {params.read} \
            2>&1 | tee {log:q}
        """
