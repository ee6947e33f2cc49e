# Targets of format version 1 that have moved. No other rule asks for them.


rule old_figure:
    """Copy a picture to where format version 1 had it."""
    input:
        lambda job: "results/pictures/"
        + job.name.replace("_landscape.", "_feasibility."),
    output:
        "results/figures/{name}",
    log:
        "logs/old_figure/{name}.log",
    localrule: True
    conda:
        "../../envs/lrtl.yaml"
    shell:
        "cp {input:q} {output:q} 2> {log:q} && rm -f {output:q}.sha256"


use rule old_figure as old_foreground with:
    input:
        "results/foreground/{dataset}/{experiment}/seed{seed}.csv",
    output:
        "results/runs/{dataset}/{experiment}/seed{seed}/foreground.csv",
    log:
        "logs/old_foreground/{dataset}/{experiment}/seed{seed}.log",


rule old_components:
    """Write the components of one sequence as indexed PNGs."""
    input:
        components=paths.every(
            "results/components/{dataset}/{components}/seed{seed}/{sequence}.zarr"
        ),
        sequence="results/datasets/{dataset}/{sequence}",
    output:
        directory("results/components/{dataset}/{experiment}/seed{seed}/{sequence}"),
    log:
        "logs/old_components/{dataset}/{experiment}/seed{seed}/{sequence}.log",
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1000),
        runtime=time_limit("foreground"),  # which does as much for each frame
    shell:
        r"""
        lrtl component-labels \
            --components {input.components:q} \
            --sequence {input.sequence:q} \
            --out {output:q} \
            2>&1 | tee {log:q}
        """
