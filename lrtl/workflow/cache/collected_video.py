"""What the cache has to know of the job that applies a network to a video of a collection."""

from pathlib import Path
from typing import Any

from lrtl.files.digests import digest_of, hash_values
from lrtl.settings.resolve import resolve
from lrtl.settings.user import shipped_config
from lrtl.workflow.cache.records import Digests, read_json
from lrtl.workflow.jobs import Job

MASKS = "masks"  # the label of `changed_masks` among the outputs in a record
BEGUN = ".objects.csv.begun"  # the job's `begun_path`, which tells it whether it is forced


def prediction_settings(config: dict, dataset: str, experiment: str | None) -> dict[str, Any]:
    """Select the settings that prediction reads, where they differ from the defaults."""
    defaults, stated = shipped_config(), dict[str, Any]()
    objects = resolve(config, dataset, experiment)["objects"]
    if own := {
        key: value for key, value in objects.items() if value != defaults["objects"].get(key)
    }:
        stated["objects"] = own
    if config["repeated_frames"] != defaults["repeated_frames"]:
        stated["repeated_frames"] = config["repeated_frames"]
    if config["no_masks"]:
        stated["no_masks"] = True
    return stated


def loses_no_edit(job: Job) -> bool:
    """Tell whether a job's changed outputs need no copy.

    `lrtl repair` has changed those of a video, and `keep_changes` copies those of a collection.
    """
    if job.step.output != "prediction":
        return job.step.output == "collection"
    table = digest_of(job.home)
    stated = (read_json(job.home.with_name("summary.json")) or {}).get("table")
    return table is not None and table.data == stated


def changed_masks(job: Job) -> Digests:
    """Hash how a job's masks and pictures differ from those that it wrote; empty if they do not.

    They are no declared outputs, because Snakemake would delete them before the job runs again.
    """
    if job.step.output != "prediction":
        return {}
    folder, changes = job.home.parent, dict[str, str | None]()
    for shot in (read_json(folder / "summary.json") or {}).get("shots", ()):
        name = shot["name"]
        for masks in (name, f"{name}_objects")[: 1 + shot["has_ids"]]:
            digest = digest_of(Path(folder, masks), is_input=True)  # an added mask counts too
            if not (digest and digest.intact):
                changes[masks] = digest and digest.data
        has_overlay = not (shot["is_photo"] or shot.get("no_masks"))
        pictures = [f"{name}.png"] * shot["sheet"] + [f"{name}.mp4"] * has_overlay
        changes |= {picture: None for picture in pictures if not (folder / picture).exists()}
    return {MASKS: hash_values(changes)} if changes else {}
