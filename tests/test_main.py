"""The command line: errors in one line, and a disk that fills up."""

import os
import re
import subprocess
import sys
from functools import wraps
from inspect import signature

import pytest
import torch
from cyclopts import CycloptsError

from lrtl.commands import command_line
from lrtl.commands.command_line import RULES, THREADS, USER_COMMANDS, _as_path, app, parse
from tests.helpers import FLOW, lrtl


@pytest.mark.long
@pytest.mark.fresh_processes
def test_errors_are_one_line_with_the_verb(tmp_path):
    run = lrtl("flow", "--sequence", tmp_path, "--out", tmp_path / "dis.zarr", *FLOW)
    assert run.returncode == 1
    message = run.stderr.strip().splitlines()
    assert len(message) == 1
    assert message[0].startswith(f"lrtl flow: {tmp_path} is not a prepared sequence")


@pytest.mark.parametrize("take", [lambda: bytearray(2**60), lambda: torch.empty(2**60)])
def test_what_to_lower_is_said_where_memory_runs_out(monkeypatch, capsys, take):
    monkeypatch.setattr(command_line, "parse", lambda _: (take, signature(take).bind()))
    assert command_line._run("flow") == 1
    assert capsys.readouterr().err == (
        "lrtl flow: out of memory; lower flow.size, or run fewer jobs at once\n"
    )


def test_other_errors_that_speak_of_memory_keep_their_traceback(monkeypatch):
    def fail():
        raise RuntimeError("CUDA error: an illegal memory access was encountered")

    monkeypatch.setattr(command_line, "parse", lambda _: (fail, signature(fail).bind()))
    with pytest.raises(RuntimeError, match="illegal memory access"):
        command_line._run("flow")


@pytest.mark.parametrize("line", ["segment a -o b --threads 3", "--threads 3 segment a -o b"])
def test_threads_reach_the_subcommand_from_either_place(monkeypatch, line):
    seen, real = {}, command_line.parse

    def parse(words):
        function, given = real(words)
        return wraps(function)(lambda *_, **__: seen.update(given.arguments)), given

    monkeypatch.setattr(command_line, "parse", parse)
    monkeypatch.setattr(command_line, "usable_cores", lambda: 64)
    assert command_line.app.meta(line.split(), result_action="return_value") == 0
    assert seen["threads"] == 3


@pytest.mark.long
def test_settings_out_of_range_are_named(comet, tmp_path):
    flags = [flag if flag != "dis" else "farneback" for flag in FLOW]
    run = lrtl("flow", "--sequence", comet.folder, "--out", tmp_path / "flow.zarr", *flags)
    assert run.returncode == 1
    assert "estimator is 'farneback', expected 'raft_large', 'raft_small'" in run.stderr


def test_a_file_whose_name_begins_with_a_dash_is_no_flag(tmp_path, monkeypatch):
    """Not even one whose name begins as a flag does."""
    monkeypatch.chdir(tmp_path)
    for name in ("-out.mp4", "-X9P.mp4", "--frames.mp4", "-o"):
        (tmp_path / name).touch()
    names = ["-out.mp4", "-X9P.mp4", "--frames.mp4", "-o", "--gone.mp4"]
    given = ["./-out.mp4", "./-X9P.mp4", "./--frames.mp4", "--out", "--gone.mp4"]
    assert list(map(_as_path, names)) == given
    run = lrtl("segment", "-X9P.mp4", "-o", "out")
    assert "-X9P.mp4: frame 0 cannot be decoded" in run.stderr


@pytest.mark.long
def test_help_says_what_settings_and_arguments_are():
    for verb, texts in {
        "train": ("Weight of the trajectory loss, 1/px.", "Segments predicted per frame, K."),
        "segment": ("videos, folders of frames", "The default, instant"),
    }.items():
        run = lrtl(verb, "--help")
        assert run.returncode == 0
        said = " ".join(run.stdout.replace("│", " ").split())
        assert all(text in said for text in texts)


@pytest.mark.parametrize("verb", [*USER_COMMANDS, *RULES])
def test_every_verb_is_there_and_says_what_it_does(verb):
    assert app[verb].help
    with pytest.raises(CycloptsError):
        parse([verb, "--no-such-flag=1"])


@pytest.mark.long
def test_the_help_begins_with_an_example_and_describes_every_subcommand():
    short, text = lrtl("--help").stdout, lrtl("--help-all").stdout
    assert "│ segment" in short and "--help-all" in short and "│ fetch" not in short
    places = [text.index(words) for words in ("segment clip.mp4", "│ segment", "│ fetch")]
    assert places == sorted(places) and "component-labels" not in text
    for verb in (*USER_COMMANDS, *RULES):
        assert re.search(rf"│ {verb} +[A-Z][\w-]+ ", text), verb


@pytest.mark.long
def test_a_wrong_flag_ends_with_status_2_and_a_line():
    for words in (["flw"], ["verify", "x", "--deep"], ["verify"]):
        run = lrtl(*words)
        assert run.returncode == 2
        assert run.stderr.startswith(f"lrtl {words[0]}: ") and "--help" in run.stderr


def test_an_argument_out_of_range_is_named():
    with pytest.raises(ValueError, match="--every is 0, expected greater than 0"):
        parse(["segment", "clip.mp4", "-o", "out", "--every", "0"])


@pytest.mark.long
@pytest.mark.parametrize("flag", [["--threads", "1"], ["--threads=1"]])
def test_a_verb_computes_on_the_cores_that_it_is_given(flag):
    """What reads their number when it is imported, reads it there."""
    script = (
        "import sys, lrtl.__main__ as m, lrtl.commands.command_line as c; "
        "c.parse = lambda words: sys.exit(str(__import__('torch').get_num_threads())); m.main()"
    )
    run = [sys.executable, "-c", script, "train", "--out", "run", *flag]
    env = {name: value for name, value in os.environ.items() if name not in THREADS}
    assert subprocess.run(run, capture_output=True, text=True, env=env).stderr.strip() == "1"


def test_versions_and_lists_of_verbs_import_nothing_heavy():
    script = "import sys, lrtl.commands.command_line; print(*sys.modules)"
    modules = subprocess.check_output([sys.executable, "-c", script], text=True).split()
    assert not {"torch", "cv2", "pandas", "matplotlib", "zarr"} & set(modules)


def test_a_gpu_job_of_a_cluster_stops_at_once_without_a_gpu(monkeypatch, capsys):
    monkeypatch.setenv("LRTL_GPU_REQUIRED", "1")
    monkeypatch.setattr(torch.cuda, "is_available", lambda: False)
    assert command_line._run("flow", "--sequence", "none", "--out", "flow.zarr", *FLOW) == 1
    error = capsys.readouterr().err
    assert torch.__version__ in error and "LRTL_DEVICE=cpu" in error


@pytest.mark.long
@pytest.mark.fresh_processes
def test_a_device_is_chosen_for_all_that_computes(comet, untrained, tmp_path):
    given = ("--weights", untrained, "--sequence", comet.folder, "--out", tmp_path / "store.zarr")
    run = lrtl("components", *given, "--device", "cuda:7")
    assert run.returncode == 1
    assert run.stderr.splitlines()[-1].startswith("lrtl components: device cuda:7 cannot be used")


def test_the_objects_of_triton_are_collected_at_exit():
    """Otherwise triton, which comes with PyPI's torch, prints thirty lines about leaks."""
    program = """
import gc, sys
from lrtl.__main__ import main
sys.modules["triton"], sys.argv = sys, ["lrtl", "--version"]
gc.freeze()
print(main(), gc.get_freeze_count())
"""
    assert subprocess.check_output([sys.executable, "-c", program], text=True).endswith("0 0\n")
