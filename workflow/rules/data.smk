# Published files -> frames and masks in one common layout.
from lrtl.workflow.inputs.large_frames import source_of_large_frames


rule fetch:
    """Fetch a data set's archive, or published weights, from the mirror or the official address."""
    output:
        "resources/{kind}/{file}",
    log:
        "logs/fetch/{kind}/{file}.log",
    benchmark:
        "benchmarks/fetch/{kind}/{file}.tsv"
    wildcard_constraints:
        kind="archives|weights",
    priority: 3
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1000),
        runtime=time_limit("fetch"),
    params:
        mirror=paths.mirror,
    shell:
        r"""
        lrtl fetch \
            --name {wildcards.file} \
            --out {output:q} \
            {params.mirror} \
            2>&1 | tee {log:q}
        """


rule prepare:
    """Lay out the frames and masks of one sequence."""
    input:
        archive=paths.archive,
    output:
        directory("results/datasets/{dataset}/{sequence}"),
    log:
        "logs/prepare/{dataset}/{sequence}.log",
    benchmark:
        "benchmarks/prepare/{dataset}/{sequence}.tsv"
    wildcard_constraints:
        sequence=WHOLE,
    priority: 3
    group:
        adapter.group_of(workflow, "prepare")
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=frame_memory(1500),
        runtime=time_limit("prepare"),
    params:
        archive=given("archive"),
        repeats=paths.repeats,
    shell:
        r"""
        lrtl prepare \
            --dataset {wildcards.dataset} \
            --sequence={wildcards.sequence:q} \
            --out {output:q} \
            {params.archive} \
            {params.repeats} \
            2>&1 | tee {log:q}
        """


rule prepare_1080p:
    """Unpack the 1080p frames of one sequence of DAVIS, on which its flow is estimated."""
    input:
        archive=lambda wildcards: source_of_large_frames(paths, wildcards),
    output:
        directory("results/datasets/{dataset}/@1080p/{sequence}"),
    log:
        "logs/prepare_1080p/{dataset}/{sequence}.log",
    wildcard_constraints:
        dataset="davis",
        sequence=WHOLE,
    priority: 3
    group:
        adapter.group_of(workflow, "prepare_1080p")
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1500),
        runtime=time_limit("prepare", lambda _job: "--davis-frames=1080p"),
    shell:
        r"""
        lrtl prepare \
            --dataset {wildcards.dataset} \
            --sequence={wildcards.sequence:q} \
            --out {output:q} \
            --archive {input.archive:q} \
            --davis-frames=1080p \
            2>&1 | tee {log:q}
        """


rule annotated_frames:
    """Copy the annotated frames of one sequence, for scores that need no others."""
    input:
        "results/datasets/{dataset}/{sequence}",
    output:
        directory("results/datasets/{dataset}/@annotated/{sequence}"),
    log:
        "logs/annotated_frames/{dataset}/{sequence}.log",
    wildcard_constraints:
        sequence=WHOLE,
    priority: 3
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1000),
        runtime=time_limit("annotated-frames"),
    shell:
        r"""
        lrtl annotated-frames \
            --sequence {input:q} \
            --out {output:q} \
            2>&1 | tee {log:q}
        """
