"""Every layout of a points file gets the same checks."""

import logging

import pandas as pd
import pytest

from lrtl.clips.tracking import point_checks
from tests.clips.helpers import IN_FRAMES, POINTS, read

LAYOUTS = {  # a header, and a row; those of SLEAP are as sleap-io 0.9.5 writes them
    "plain": ("frame,x,y,animal,bodypart,likelihood,video", "0,{x},{y},{who},nose,{score},{video}"),
    "napari": (
        "index,axis-0,axis-1,axis-2,individual,bodypart,likelihood,file",
        "0,0,{y},{x},{who},nose,{score},{video}",
    ),
    "analysis": (
        "track,frame_idx,instance.score,nose.score,nose.x,nose.y",
        "{who},0,{score},{score},{x},{y}",
    ),
    "instances": (
        "frame_idx,video_path,track,track_score,score,nose.x,nose.y,nose.score",
        "0,{video},{who},,{score},{x},{y},{score}",
    ),
    "points": (
        "frame_idx,node,x,y,video_path,track,track_score,instance_score,score",
        "0,nose,{x},{y},{video},{who},,{score},{score}",
    ),
    "frames": (
        "frame_idx,video_path,inst0.track,inst0.score,inst0.nose.x,inst0.nose.y,inst0.nose.score",
        "0,{video},{who},{score},{x},{y},{score}",
    ),
}
TWO_NODES = "track,frame_idx,instance.score,a.x,a.y,a.score,b.x,b.y,b.score\n"


def table(layout, **changes):
    """Write two predicted animals, and a third in row 4 with `changes`."""
    header, row = LAYOUTS[layout]
    usual = {"who": "grey", "x": 65, "y": 45, "score": 0.9, "video": "a.mp4"}
    rows = [{"who": "brown", "x": 40, "y": 30}, {"who": "white", "x": 90, "y": 60}, changes]
    return "\n".join([header, *(row.format(**usual | cells) for cells in rows)])


@pytest.mark.parametrize("layout", LAYOUTS)
@pytest.mark.parametrize(
    ("changes", "why"), [({"score": 0.01}, "score"), ({"x": "", "y": "NaN"}, "coordinates")]
)
def test_what_is_left_out_is_logged(tmp_path, caplog, layout, changes, why):
    with caplog.at_level(logging.INFO, "lrtl"):
        queries = read(tmp_path, table(layout, **changes))
    assert queries.names == ["brown nose", "white nose"]
    assert queries.points.tolist() == [[40, 30], [90, 60]]
    assert any(why in message and "row 4" in message for message in caplog.messages)


@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_correction_replaces_its_prediction(tmp_path, caplog, layout):
    queries = read(tmp_path, table(layout, who="brown", score=""))
    assert queries.points.tolist() == [[90, 60], [65, 45]] and "row 2" in caplog.text


@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_summary_is_refused_but_an_animal_may_be_called_max(tmp_path, layout):
    for who in ("Mean", "TOTAL:", "median", "Avg.", "mean of both"):
        with pytest.raises(ValueError, match=r"row 4 .*summary"):
            read(tmp_path, table(layout, who=who))
    assert read(tmp_path, table(layout, who="Max")).names[2] == "Max nose"


@pytest.mark.parametrize("layout", [name for name in LAYOUTS if name != "analysis"])
def test_another_video_is_refused(tmp_path, layout):
    with pytest.raises(ValueError, match=r"row 4 .*b\.mp4"):
        read(tmp_path, table(layout, video="b.mp4"))


@pytest.mark.parametrize("layout", LAYOUTS)
def test_the_limit_counts_the_points_that_are_kept(tmp_path, monkeypatch, layout):
    monkeypatch.setattr(point_checks, "MAX_POINTS", 2)
    assert len(read(tmp_path, table(layout, who="brown", score="")).points) == 2
    with pytest.raises(ValueError, match=r"p\.csv.*limit"):
        read(tmp_path, table(layout))


@pytest.mark.parametrize("kind", [kind for kind in IN_FRAMES if "x" in IN_FRAMES[kind].lower()])
def test_titles_and_comments_are_passed_over(tmp_path, kind):
    for title in ("Arena two", "sep=,", "# a note", "scorer,Ann,,", "The x and y of a mouse"):
        queries = read(tmp_path, f"{title}\n{IN_FRAMES[kind]}# the end\n")
        assert queries.frames.tolist() == [0, 4] and queries.points.tolist() == POINTS


@pytest.mark.parametrize("animals", [{}, {"individuals": ["brown"]}])
@pytest.mark.parametrize(("sep", "decimal"), [",.", ";,", "\t.", "|."])
def test_predictions_of_deeplabcut_as_pandas_writes_them(tmp_path, animals, sep, decimal):
    levels = {"scorer": ["net"], **animals, "bodyparts": ["a", "b"]}
    levels["coords"] = ["x", "y", "likelihood"]
    columns = pd.MultiIndex.from_product([*levels.values()], names=[*levels])
    values = [[*POINTS[0], 0.6, 1, 2, 0.59], [1, 2, 0, *POINTS[1], 1]]
    text = pd.DataFrame(values, pd.Index([0, 4]), columns).to_csv(sep=sep, decimal=decimal)
    queries = read(tmp_path, text)
    assert queries.frames.tolist() == [0, 4] and queries.points.tolist() == POINTS
    assert queries.names == (["brown a", "brown b"] if animals else ["a", "b"])


@pytest.mark.parametrize(
    ("text", "xs"),
    [
        ("x,y,score,file\n1,2,0.01,a.txt\n3,4,0,b.txt", [1, 3]),
        ("frame,x,y,file\n0,1,2,clip/0.png\n1,3,4,clip\\1.png", [1, 3]),
        ("frame,x,y,video\n0,1,2,0.png\n1,3,4,1.png", [1, 3]),
        ("x,y,video\n1,2,a\n3,4,", [1, 3]),
        ("x,y,likelihood\n1,2,high\n3,4,0", [1, 3]),
        ("x,y,likelihood\n1,2,0.9\n3,4,", [1, 3]),
        (" ,Label,X,Y,Slice\n1,a.avi:1,1,2,1\n2,a.avi:2,3,4,2", [1, 3]),
        ("point,frame,time,x,y,visibility\n0,0,0,1,2,1\n1,0,0,-3,4,0", [1]),
        ("a,1,2\nb,NaN,NaN", [1]),
        ("x,y,note\n,,the x and y are unknown\n1,2,", [1]),
        ("frame_idx,mean.x,mean.y\n0,1,2", [1]),
        (TWO_NODES + "m,0,0,1,2,0,3,4,0", [1, 3]),  # placed by a person
        (TWO_NODES + "m,0,0.7,1,2,0,3,4,0", [1, 3]),  # only the instance has a score
        ("frame_idx,node,x,y,instance_score,score\n0,a,1,2,0.7,0\n1,a,3,4,0.01,0", [1]),
        (TWO_NODES + "m,0,0.3,1,2,0.25,3,4,0", [1]),
        (TWO_NODES + "m,0,,1,2,,,,\nm,0,1,5,6,1,7,8,1", [1]),  # the correction hides b
        (TWO_NODES + "m,0,,,,,,,\nm,0,1,5,6,1,7,8,1", [5, 7]),
        (TWO_NODES + "m,1,,1,2,,,,\nm,0,1,5,6,1,7,8,1", [1, 5, 7]),
        (TWO_NODES + ",0,,1,2,,3,4,\n,0,1,5,6,1,7,8,1", [1, 3]),
    ],
)
def test_exactly_the_meant_points_are_kept(tmp_path, text, xs):
    assert read(tmp_path, text).points[:, 0].tolist() == xs


@pytest.mark.parametrize("rows", [",0,,1,2\n,0,1,3,4\n,0,1,5,6", "m,0,,1,2\nm,0,,3,4\nn,0,,5,6"])
def test_repeats_that_the_table_does_not_explain_are_kept_with_a_warning(tmp_path, caplog, rows):
    assert len(read(tmp_path, TWO_NODES + rows).points) == 3 and "earlier point" in caplog.text


@pytest.mark.parametrize(
    ("text", "named"),
    [
        (" ,Label,X,Y\n1,a.avi:1,1,2\n2,b.avi:1,3,4", "row 3 .*video"),
        ("x,y,name\n1,2,a\n3,4,Mean", "row 3 .*summary"),
        ("scorer,a,a\nbodyparts,b,b\ncoords,x,y\n0,1,2\nmean,1,2", "row 5 .*summary"),
        ("bodyparts,b,b\ncoords,x,y\n3,1,2", "row 2 .*header"),
        ("a,a,scorer\nb,b,bodyparts\ny,x,coords\n2,1,3", "row 3 .*header"),
        ("name,x,y\na,1,2\nb;3;4", "row 3: x"),
        ("x,y,likelihood\n1,2,0.1", "no points.*0.6"),
        (TWO_NODES + "m,0,1,1,2,good", "row 2: .*score"),
        pytest.param("x,y" + ",a" * 1_000_000, "row 1 .*limit", id="wide"),
    ],
)
def test_a_refusal_names_its_cause(tmp_path, text, named):
    with pytest.raises(ValueError, match=named):
        read(tmp_path, text)
