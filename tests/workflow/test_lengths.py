"""A plan knows the length of videos before they are prepared, or says that it guesses."""

from types import SimpleNamespace

import pytest

from lrtl.commands.plan import dry_run
from lrtl.machine.timings import Timing
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.planning import lengths
from lrtl.workflow.planning.costs import estimate_job, frame_memory, time_limit
from lrtl.workflow.planning.estimates import measured
from lrtl.workflow.planning.lengths import count_frames, describe_guesses, footage_of, with_lengths
from tests.conftest import ROOT
from tests.datasets.videos import scene, write_video
from tests.workflow.projects import add_sequence

HOUR, SD, HD = 108_000, 854 * 480, 1920 * 1080


def planned(source):
    names = {"dataset": "mine", "sequence": "a"}
    prepare = ["prepare", "--dataset=mine", "--sequence=a", f"--archive={source}"]
    commands = map(Command.from_words, (prepare, ["merge"], ["score", "--names=a"]))
    return with_lengths([Job(command.verb, names, {}, command) for command in commands])


@pytest.mark.parametrize("suffix", ["mp4", "mkv", "avi", "ts", "h264"])
def test_a_video_has_its_own_length(tmp_path, suffix):
    write_video(path := tmp_path / f"a.{suffix}", [scene(0, 0, 32, 48)] * 130)
    assert [footage_of(job, tmp_path) for job in planned(path)] == [[(130, 32 * 48)]] * 3
    assert "assumes" not in " ".join(describe_guesses(planned(path), tmp_path))


def test_a_large_video_is_not_read_to_its_end(tmp_path, monkeypatch):
    write_video(path := tmp_path / "a.mkv", [scene(0, 0, 32, 48)] * 130)
    monkeypatch.setattr(lengths, "MAX_COUNTED_BYTES", 0)
    monkeypatch.setattr("lrtl.media.videos.index_of", None)
    assert count_frames(planned(path)[1], tmp_path) == 130


def test_a_replaced_video_has_its_new_length(tmp_path):
    for frames in (20, 30):
        write_video(path := tmp_path / "a.mp4", [scene(0, 0, 32, 48)] * frames)
        assert count_frames(planned(path)[1], tmp_path) == frames


@pytest.fixture
def mine(tmp_path, monkeypatch):
    """A dataset whose videos are as long and large as their names say. `probed` lists reads."""
    monkeypatch.chdir(tmp_path)
    sizes = {"clip": (50, SD), "hour": (HOUR, SD), "hd": (HOUR, HD), "uhd": (50, 4 * HD)}
    sizes |= {"tiny": (HOUR, 64 * 64), "torn": (0, 0)}
    folder = SimpleNamespace(recording=tmp_path.joinpath, probed=[])
    for name in sizes:
        folder.recording(name).touch()

    def measure(path):
        folder.probed.append(path.name)
        return sizes[path.name]

    monkeypatch.setattr(lengths, "_measure_video", measure)
    return {"mine": folder}


def video(name):
    return {"dataset": "mine", "sequence": name}


def test_an_hour_of_full_hd_takes_its_measured_time_and_space(mine):
    """Preparing took 0.063 seconds and 0.5 MB a frame, on a slightly faster processor."""
    job = lengths.with_own_footage(Job("prepare", video("hd"), {}, Command("prepare", {})), mine)
    estimate = estimate_job(job)
    assert 1.9 < estimate.hours < 2.6 and 50 < estimate.disk_gb < 62


@pytest.mark.parametrize(
    "verb", ["prepare", "condense", "objects", "pictures", "score", "foreground"]
)
def test_a_job_that_cannot_resume_has_time_for_its_frames_and_pixels(mine, verb):
    limit = time_limit(verb, datasets=mine)
    clip, hour, hd, tiny, torn = (limit(video(n)) for n in ("clip", "hour", "hd", "tiny", "torn"))
    assert torn == clip <= 30 < tiny == hour < hd
    job = lengths.with_own_footage(Job(verb, video("hd"), {}, Command(verb, {})), mine)
    assert hd > 3 * 60 * estimate_job(job).hours
    assert [limit(video("hd"), attempt=n) for n in (2, 9)] == [2 * hd, 9 * hd]


@pytest.mark.parametrize("place", ["datasets/mine", "masks/mine/lrtl/seed0"])
def test_a_job_on_a_dataset_has_time_for_the_videos_among_its_inputs(mine, place):
    limit, inputs = time_limit("score", datasets=mine), [f"results/{place}/hd"]
    assert limit({"dataset": "mine"}, inputs) == limit(video("hd"))
    assert limit({"dataset": "mine"}, [*inputs, f"results/{place}/hour"]) > limit(video("hd"))
    assert mine["mine"].probed == ["hd", "hour"]  # each once, and no other


def test_limits_grow_with_each_attempt_and_stop_at_a_day_for_jobs_that_resume(mine):
    assert [time_limit("exact-video")({}, attempt=n) for n in (1, 3)] == [30, 90]
    limit = time_limit("features", lambda _: "--size 420 756", datasets=mine)
    assert limit(video("clip"), attempt=2) == 2 * limit(video("clip"))
    assert limit(video("hd"), attempt=2) == 24 * 60


def test_a_condensed_video_takes_the_space_of_its_few_small_frames(mine):
    """74 such frames took 13 MB."""
    out = "results/datasets/mine/@condensed1/hd"
    words = ["condense", "--recording=hd", f"--out={out}"]
    (job,) = with_lengths([Job("condense", video("hd"), {}, Command.from_words(words), (), (out,))])
    assert 0.007 < estimate_job(job).disk_gb < 0.02 and estimate_job(job).hours > 0.5


def test_a_measured_job_is_scaled_from_its_own_video(mine):
    def words(name):
        return ["predict-video", f"--recording={name}", f"--out=results/predicted/{name}"]

    clip, hour, hd = (
        with_lengths([Job("predict", video(name), {}, Command.from_words(words(name)))])[0]
        for name in ("clip", "hour", "hd")
    )
    timings = [Timing(words("clip"), "CPU", "Z80", 2 * 3600 * estimate_job(clip).hours, 0.1, None)]
    for job in (hour, hd):
        assert measured(job, timings)["hours"] == pytest.approx(2 * estimate_job(job).hours)
    assert measured(hour, timings)["memory_gb"] == 0.1 and "memory_gb" not in measured(hd, timings)


def test_memory_follows_large_and_long_videos(mine):
    memory = frame_memory(2000, mine)
    assert memory(video("clip")) == 2000 < memory(video("hd")) < 3000
    assert memory(video("uhd"), attempt=2) == pytest.approx(16000, rel=0.01)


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
