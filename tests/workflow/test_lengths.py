"""A plan knows the length of videos before they are prepared, or says that it guesses."""

import pytest

from lrtl.commands.plan import dry_run
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.lengths import count_frames, describe_guesses, with_lengths
from tests.conftest import ROOT
from tests.datasets.test_clips import scene, write_video
from tests.workflow.projects import add_sequence


def planned(source):
    names = {"dataset": "mine", "sequence": "a"}
    prepare = ["prepare", "--dataset=mine", "--sequence=a", f"--archive={source}"]
    commands = map(Command.from_words, (prepare, ["merge"], ["score", "--names=a"]))
    return with_lengths([Job(command.verb, names, {}, command) for command in commands])


@pytest.mark.parametrize("suffix", ["mp4", "mkv", "avi", "ts", "h264"])
def test_a_video_has_its_own_length(tmp_path, suffix):
    write_video(path := tmp_path / f"a.{suffix}", [scene(0, 0, 32, 48)] * 130)
    assert [count_frames(job, tmp_path) for job in planned(path)] == [130] * 3
    assert "assumes" not in " ".join(describe_guesses(planned(path), tmp_path))


def test_a_folder_is_counted_and_an_unreadable_video_is_a_stated_guess(tmp_path):
    assert count_frames(planned(add_sequence(tmp_path, "a"))[1], tmp_path) == 8
    (path := tmp_path / "a.mp4").write_text("no video")
    guess = describe_guesses(jobs := planned(path), tmp_path)[0]
    assert f"{count_frames(jobs[1], tmp_path)} frames" in guess and guess.endswith(": a.")


@pytest.mark.parametrize(
    ("dataset", "name", "frames"),
    [
        ("davis", "cows", 104),
        ("fbms59", "cars1", 19),
        ("fbms59", "tennis", 466),
        ("davis", "tennis", 70),
        ("segtrackv2", "worm", 243),
    ],
)
def test_a_benchmark_has_its_lengths_before_it_is_downloaded(tmp_path, dataset, name, frames):
    job = Job("merge", {"dataset": dataset, "sequence": name}, {}, Command.from_words(["merge"]))
    assert count_frames(job, tmp_path) == frames and describe_guesses([job], tmp_path) == []


@pytest.mark.parametrize(
    ("excerpts", "videos", "is_said"), [(3, 15, True), (3, 16, False), (0, 2, False), (8, 2, False)]
)
def test_a_plan_says_that_few_videos_get_more_excerpts(tmp_path, excerpts, videos, is_said):
    words = ["train", f"--excerpts={excerpts}", "--sequences", *map(str, range(videos))]
    lines = describe_guesses([Job("train", {}, {}, Command.from_words(words))], tmp_path)
    assert any("excerpts" in line for line in lines) == is_said


@pytest.mark.long
def test_the_plan_of_a_folder_has_its_lengths_and_completes_its_runs(tmp_path):
    (tmp_path / "videos").mkdir()
    write_video(tmp_path / "videos/a.mp4", [scene(0, 0, 32, 48)] * 130)
    (tmp_path / "config.yaml").write_text("preset: laptop\ndatasets: {mine: {folder: videos}}")
    where = ["--snakefile", str(ROOT / "Snakefile"), "--directory", str(tmp_path)]
    jobs = dry_run(["results/mine_table.csv", *where], tmp_path)
    assert {count_frames(job, tmp_path) for job in jobs if job.rule == "flow"} == {130}
    runs = [
        sorted(j.wildcards["experiment"] for j in jobs if j.rule in rules)
        for rules in (("train", "self_train"), ("foreground",))
    ]
    runs[0].remove("lrtl_rescaled")  # only a teacher, which segments a few frames
    assert runs[0] == runs[1] != []
