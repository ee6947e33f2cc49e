# Frames -> the positions of the excerpts that training reads, and a picture of them.


rule excerpts:
    """Choose the excerpts of one sequence, once for all stores and training runs."""
    input:
        "results/datasets/{dataset}/{sequence}",
    output:
        "results/excerpts/{dataset}/{sequence}/{excerpts}.json",
    log:
        "logs/excerpts/{dataset}/{sequence}/{excerpts}.log",
    wildcard_constraints:
        excerpts=EXCERPTS,
    priority: 3
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1000),
        runtime=time_limit("excerpts"),
    shell:
        r"""
        lrtl excerpts \
            --sequence {input:q} \
            --out {output:q} \
            --excerpts {wildcards.excerpts} \
            2>&1 | tee {log:q}
        """


rule excerpt_sheet:
    """Draw the excerpts of one sequence."""
    input:
        sequence="results/datasets/{dataset}/{sequence}",
        positions="results/excerpts/{dataset}/{sequence}/{excerpts}.json",
    output:
        report(
            "results/pictures/{dataset}/excerpts/{sequence}/{excerpts}.png",
            caption="../report/excerpts.rst",
            category="Pictures",
            subcategory="{dataset}",
            labels={"picture": "excerpts {excerpts}", "sequence": "{sequence}"},
        ),
    log:
        "logs/excerpt_sheet/{dataset}/{sequence}/{excerpts}.log",
    wildcard_constraints:
        excerpts=EXCERPTS,
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(2000),
        runtime=time_limit("show"),
    shell:
        r"""
        lrtl show {input.positions:q} --sequence {input.sequence:q} --out {output:q} \
            2>&1 | tee {log:q}
        """


rule condense:
    """Read a long recording once, and write only the frames that self-training and LRTL read."""
    input:
        teaching.recording,
    output:
        directory("results/datasets/{dataset}/@condensed{number}/{sequence}"),
    log:
        "logs/condense/{dataset}/{number}/{sequence}.log",
    benchmark:
        "benchmarks/condense/{dataset}/{number}/{sequence}.tsv"
    wildcard_constraints:
        sequence=WHOLE,
        number="[1-9][0-9]*",
    priority: 3
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=frame_memory(1500),
        runtime=time_limit("condense"),
    params:
        repeats=lambda wildcards: paths.repeats(wildcards, None),
    shell:
        r"""
        lrtl condense \
            --dataset {wildcards.dataset} \
            --sequence={wildcards.sequence:q} \
            --recording {input:q} \
            --out {output:q} \
            --clips {wildcards.number} \
            {params.repeats} \
            2>&1 | tee {log:q}
        """


rule corrected_frames:
    """Write the frames of a long recording that have corrected masks."""
    input:
        teaching.recording,
    output:
        directory("results/datasets/{dataset}/@corrected/{sequence}"),
    log:
        "logs/corrected_frames/{dataset}/{sequence}.log",
    wildcard_constraints:
        sequence=WHOLE,
    priority: 3
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=frame_memory(1500),
        runtime=time_limit("condense"),  # some formats cannot seek
    params:
        frames=teaching.corrected,
    shell:
        r"""
        lrtl corrected-frames \
            --dataset {wildcards.dataset} \
            --sequence={wildcards.sequence:q} \
            --recording {input:q} \
            --out {output:q} \
            {params.frames} \
            2>&1 | tee {log:q}
        """


rule teaching_clips:
    """Copy short clips from all over one sequence, for the teachers of self-training."""
    input:
        teaching.source,
    output:
        directory("results/datasets/{dataset}/@clips{number}/{sequence}"),
    log:
        "logs/teaching_clips/{dataset}/{number}/{sequence}.log",
    wildcard_constraints:
        sequence=WHOLE,
        number="[1-9][0-9]*",
    priority: 3
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1000),
        runtime=time_limit("teaching-frames"),
    params:
        thin="",
    shell:
        r"""
        lrtl teaching-frames \
            --sequence {input:q} \
            --out {output:q} \
            --excerpts {wildcards.number} \
            {params.thin} \
            2>&1 | tee {log:q}
        """


use rule teaching_clips as teaching_frames with:
    # The training frames among those clips.
    input:
        "results/datasets/{dataset}/@clips{number}/{sequence}",
    output:
        directory("results/datasets/{dataset}/@frames{number}/{sequence}"),
    log:
        "logs/teaching_frames/{dataset}/{number}/{sequence}.log",
    params:
        thin="--thin",
