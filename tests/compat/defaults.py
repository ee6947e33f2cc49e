"""Print the default settings of the lrtl that Python imports.

The result is JSON. It maps each preset to its tables, its seeds, and the settings of its runs.
"""

import json
from pathlib import Path

import lrtl
from lrtl.settings.config import check
from lrtl.settings.layers import layered
from lrtl.settings.resolve import merged_as_papers, resolve, run_of, run_seeds, stores_of

ROOT = Path(lrtl.__file__).parents[1]


def shipped(preset):
    return layered(ROOT, overrides={"preset": preset})


def describe_run(config, dataset, experiment):
    """Give the settings of a run as one flat mapping."""
    sections = resolve(config, dataset, experiment) | {
        "stores": stores_of(config, dataset, experiment),
        "run": {"of": [*run_of(config, dataset, experiment)]},
    }
    return {f"{name}.{key}": value for name in sections for key, value in sections[name].items()}


def describe(config):
    """Describe every experiment on DAVIS, and the rows of the other datasets' tables."""
    check(config)
    config["experiments"] |= merged_as_papers(config)
    rows = config["tables"] | {"davis": [name for name in config["experiments"] if "." not in name]}
    return {
        "tables": config["tables"],
        "seeds": {dataset: run_seeds(config, dataset) for dataset in rows},
        "runs": {
            f"{dataset} {name}": describe_run(config, dataset, name)
            for dataset in rows
            for name in rows[dataset]
        },
    }


if __name__ == "__main__":
    presets = shipped("paper")["presets"]
    print(json.dumps({preset: describe(shipped(preset)) for preset in presets}, sort_keys=True))
