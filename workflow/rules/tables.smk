# Scores -> the tables of a data set, with the papers' figures beside.


rule table:
    """Average a dataset's scores over seeds, beside the papers' figures."""
    input:
        scores=paths.every(
            "results/scores/{dataset}/{experiment}/seed{seed}.csv",
            needed=paths.has_scores,
        ),
        # A user's folder gets masks for the sequences without ground truth too.
        masks=paths.every(
            "results/masks/{dataset}/{experiment}/seed{seed}/{sequence}",
            needed=paths.is_folder,
        ),
        shares=tables.shares,
        as_paper=tables.table4_as_paper(
            "results/scores/{dataset}/{experiment}/seed{seed}.csv"
        ),
        learning=learning.of_table,
        prepared=tables.prepared,
    output:
        table="results/{dataset}_table.csv",
        summary="results/{dataset}_table.md",
        sequences="results/{dataset}_sequences.csv",
        differences="results/{dataset}_differences.csv",
        latex=multiext(
            "results/{dataset}_", "table.tex", "sequences.tex", "differences.tex"
        ),
        markdown=multiext("results/{dataset}_", "sequences.md", "differences.md"),
        table_page=report(
            "results/{dataset}_table.html",
            caption="../report/table.rst",
            category="Tables",
            subcategory="{dataset}",
            labels={"table": "scores"},
        ),
        sequences_page=report(
            "results/{dataset}_sequences.html",
            caption="../report/sequences.rst",
            category="Sequences",
            subcategory="{dataset}",
            labels={"table": "scores"},
        ),
        differences_page=report(
            "results/{dataset}_differences.html",
            caption="../report/differences.rst",
            category="Tables",
            subcategory="{dataset}",
            labels={"table": "differences"},
        ),
    log:
        "logs/table/{dataset}.log",
    benchmark:
        "benchmarks/table/{dataset}.tsv"
    conda:
        "../../envs/lrtl.yaml"
    resources:
        mem_mb=memory(1000),
        runtime=time_limit("table"),
    params:
        dataset=tables.of_dataset,
        order=tables.order,
        origins=tables.origins,
        read=given("as_paper", "learning", "prepared"),
    shell:
        r"""
        lrtl table \
            --dataset {params.dataset} \
            --scores {input.scores:q} \
            --table {output.table:q} \
            --sequences {output.sequences:q} \
            --differences {output.differences:q} \
            {params.origins} \
            {params.read} \
            2>&1 | tee {log:q}
        """
