# Scores -> the tables of papers, by their numbers; workflow/papers/ says which experiment is which row.

PAPER_ENTRY = {"caption": "../report/paper.rst", "category": "Papers"}


rule paper_table:
    """Repeat a table of a paper, its figures beside."""
    input:
        scores=tables.rows("results/scores/{dataset}/{experiment}/seed{seed}.csv"),
        prepared=tables.prepared,
    output:
        csv="results/tables/{table}.csv",
        markdown="results/tables/{table}.md",
        latex="results/tables/{table}.tex",
        page=report(
            "results/tables/{table}.html",
            caption="../report/paper_table.rst",
            category="Tables",
            subcategory="papers",
            labels={"table": "{table}"},
        ),
    log:
        "logs/paper_table/{table}.log",
    benchmark:
        "benchmarks/paper_table/{table}.tsv"
    wildcard_constraints:
        table=tables.named("dataset"),
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1000),
        runtime=time_limit("paper-table"),
    params:
        rows=tables.labels,
        experiments=tables.order,
        read=given("prepared"),
    shell:
        r"""
        lrtl paper-table \
            --name {wildcards.table} \
            {params.rows} \
            --experiments {params.experiments} \
            --scores {input.scores:q} \
            --out {output.csv:q} \
            {params.read} \
            2>&1 | tee {log:q}
        """


use rule paper_table as paper_protocol with:
    # Repeat a table under its paper's protocol alone, which needs no label-free masks.
    input:
        scores=tables.protocol_rows(
            "results/scores/{dataset}/{experiment}/seed{seed}.csv"
        ),
        prepared=tables.prepared,
    output:
        csv="results/tables/{table}_as_paper.csv",
        markdown="results/tables/{table}_as_paper.md",
        latex="results/tables/{table}_as_paper.tex",
        page=report(
            "results/tables/{table}_as_paper.html",
            caption="../report/paper_protocol.rst",
            category="Tables",
            subcategory="papers",
            labels={"table": "{table}_as_paper"},
        ),
    log:
        "logs/paper_protocol/{table}.log",
    benchmark:
        "benchmarks/paper_protocol/{table}.tsv"
    wildcard_constraints:
        table=tables.named_with_protocol(),
    params:
        rows=tables.protocol_labels,
        experiments=tables.order,
        read=given("prepared"),


use rule table as paper_sequences with:
    # Repeat a table of single sequences; what a row has of all of them stands beside.
    input:
        scores=tables.rows("results/scores/{dataset}/{experiment}/seed{seed}.csv"),
        prepared=tables.prepared,
    output:
        table="results/tables/{table}_means.csv",
        sequences="results/tables/{table}.csv",
        differences="results/tables/{table}_differences.csv",
        page=report(
            "results/tables/{table}.html",
            caption="../report/paper_sequences.rst",
            category="Tables",
            subcategory="papers",
            labels={"table": "{table}"},
        ),
        text=multiext("results/tables/{table}", ".md", ".tex"),
        means=multiext("results/tables/{table}_means", ".md", ".tex", ".html"),
        pairs=multiext("results/tables/{table}_differences", ".md", ".tex", ".html"),
    log:
        "logs/paper_sequences/{table}.log",
    benchmark:
        "benchmarks/paper_sequences/{table}.tsv"
    wildcard_constraints:
        table=tables.named("sequence"),


use rule stills_table as paper_stills with:
    # Repeat a table of still images.
    input:
        tables.stills(
            "results/stills/{benchmark}/{dataset}/{experiment}/seed{seed}.csv"
        ),
    output:
        table="results/tables/{table}.csv",
        text=multiext("results/tables/{table}", ".md", ".tex"),
        page=report(
            "results/tables/{table}.html",
            caption="../report/paper_stills.rst",
            category="Tables",
            subcategory="papers",
            labels={"table": "{table}"},
        ),
    log:
        "logs/paper_stills/{table}.log",
    benchmark:
        "benchmarks/paper_stills/{table}.tsv"
    wildcard_constraints:
        table=tables.named("benchmark"),


use rule objects_table as paper_objects with:
    # Repeat a table of objects.
    input:
        tables.rows(
            "results/object_scores/{dataset}/{experiment}/seed{seed}.csv", False
        ),
    output:
        table="results/tables/{table}.csv",
        text=multiext("results/tables/{table}", ".md", ".tex"),
        page=report(
            "results/tables/{table}.html",
            caption="../report/objects.rst",
            category="Tables",
            subcategory="papers",
            labels={"table": "{table}"},
        ),
    log:
        "logs/paper_objects/{table}.log",
    benchmark:
        "benchmarks/paper_objects/{table}.tsv"
    wildcard_constraints:
        table=tables.named("object"),
    params:
        order=tables.order,
        published=tables.object_labels,


use rule paper_objects as paper_selection with:
    # Repeat a table of how well good masks are found.
    input:
        tables.rows("results/selection/{dataset}/{experiment}/seed{seed}.csv", False),
    log:
        "logs/paper_selection/{table}.log",
    benchmark:
        "benchmarks/paper_selection/{table}.tsv"
    wildcard_constraints:
        table=tables.named("selection"),


rule lrtl_paper:
    """Repeat all tables and figures of LRTL, and gather them on one page."""
    input:
        partial(papers.files, "lrtl"),
    output:
        report("results/lrtl_paper.html", labels={"paper": "LRTL"}, **PAPER_ENTRY),
    log:
        "logs/lrtl_paper.log",
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1000),
        runtime=time_limit("paper-page"),
    params:
        contents=partial(papers.flags, "lrtl"),
    shell:
        r"""
        lrtl paper-page \
            --out {output:q} \
            {params.contents} \
            2>&1 | tee {log:q}
        """


use rule lrtl_paper as gwm_paper with:
    # The same for Guess What Moves.
    input:
        partial(papers.files, "gwm"),
    output:
        report("results/gwm_paper.html", labels={"paper": "GWM"}, **PAPER_ENTRY),
    log:
        "logs/gwm_paper.log",
    params:
        contents=partial(papers.flags, "gwm"),


use rule lrtl_paper as ar_paper with:
    # The same for Appearance-based refinement.
    input:
        partial(papers.files, "ar"),
    output:
        report("results/ar_paper.html", labels={"paper": "AR"}, **PAPER_ENTRY),
    log:
        "logs/ar_paper.log",
    params:
        contents=partial(papers.flags, "ar"),


rule tables:
    """The three papers, and every other table of the config."""
    input:
        expand("results/{paper}_paper.html", paper=["lrtl", "gwm", "ar"]),
        papers.all_tables,
    localrule: True
