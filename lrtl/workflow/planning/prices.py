"""The price of each table of a plan: alone, and on top of the DAVIS table."""

from collections.abc import Collection

import pandas as pd

from lrtl.workflow.planning.graph import JobGraph

MAIN_TABLE = "results/davis_table.csv"
EXPLANATION = (
    "Tables share jobs, so their prices add up to more than the total. `added` is what a table "
    f"costs once {MAIN_TABLE} is made."
)


def price_tables(graph: JobGraph, estimates: pd.DataFrame, main: Collection[str]) -> pd.DataFrame:
    """Sum the estimates of the jobs that each table needs.

    Args:
        graph: the jobs of the plan.
        estimates: a row for each job, by its index; see `estimate_each`.
        main: the names of the jobs that the DAVIS table needs.

    Returns:
        A row for each table and each whole paper. It has the hours on each device and `disk_gb`,
        each also as `added_...`. `unknown` lists the rules, other than downloads, whose hours are
        in none of these sums.
    """
    is_added = pd.Series([job.name not in main for job in graph.jobs]).reindex(estimates.index)
    figures = pd.DataFrame(index=estimates.index)
    for device in sorted(estimates["device"].unique(), reverse=True):
        figures[f"{device.lower()}_hours"] = estimates["hours"].where(estimates["device"] == device)
    figures["disk_gb"] = estimates["disk_gb"]
    figures = figures.join(figures.where(is_added, axis=0).add_prefix("added_"))
    is_unknown = estimates["hours"].isna() & (estimates["rule"] != "fetch")
    rows = []
    for name, needed in (graph.tables | graph.papers).items():
        own = estimates.index.isin(needed)
        unknown = ", ".join(estimates.loc[own & is_unknown, "rule"].unique())
        rows.append({"table": name, **figures[own].sum(), "unknown": unknown})
    return pd.DataFrame(rows)


def describe_prices(prices: pd.DataFrame) -> str:
    """Format the result of `price_tables`."""
    if not prices["unknown"].any():
        prices = prices.drop(columns="unknown")
    prices = prices.rename(columns={"unknown": "without_the_unknown_time_of"})
    return f"{prices.to_string(index=False, float_format='%.1f')}\n{EXPLANATION}"
