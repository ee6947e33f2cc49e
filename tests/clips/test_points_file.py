"""Points as people and programs save them."""

import numpy as np
import pytest

from lrtl.clips.tracking.queries import MAX_POINTS
from tests.clips.helpers import IN_FRAMES, POINTS, read

WITHOUT_FRAMES = [
    "12,5;30\n1040;7,25",
    "X,Y\n12.5,30\n1040,7.25",
    "index,axis-0,axis-1\n0,30,12.5\n1,7.25,1040",
]


@pytest.mark.parametrize("kind", IN_FRAMES)
def test_each_form_gives_the_same_points(tmp_path, kind):
    for encoding in ("utf-8", "utf-8-sig", "utf-16", "cp1252"):
        queries = read(tmp_path, IN_FRAMES[kind], encoding)
        assert queries.frames.tolist() == [0, 4] and queries.points.tolist() == POINTS


@pytest.mark.parametrize("text", WITHOUT_FRAMES)
def test_points_without_a_frame_start_in_the_first_selected_one(tmp_path, text):
    queries = read(tmp_path, text)
    assert queries.indices(range(5, 9)).tolist() == [0, 0] and queries.points.tolist() == POINTS


@pytest.mark.parametrize("header", ["", "Name,x,y\n"])
def test_names_stay_text(tmp_path, header):
    assert read(tmp_path, f"{header}left paw,1,2\n#2,3,4\n#a,3,4\nNA,5,6").names == [
        "left paw",
        "#2",
        "#a",
        "NA",
    ]


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("", "p.csv"),
        ("x,y\n", "no points"),
        (",0,1\n0,40.5,30.5\n", "row 1 .*pandas"),
        ("0,1,2\n0,40.5,30.5\n", "row 1 .*pandas"),
        (",5,6\n7,40.5,30.5\n", "row 2 fills other columns"),
        ("scorer,a,a\nbodyparts,b,b\ncoords,x,y\ncam2_left.png,1,2", "row 4: .*frame"),
        ("scorer,a,a\nbodyparts,b,b\ncoords,x,y\na/img1.png,1,2\nb/img2.png,1,2", "row 5 .*video"),
        ("frame_idx,a.x,a.y\n0,1,\n", "row 2: y"),
        ("frame_idx,a.x,b.y\n0,1,2\n", "row 1: 'a'"),
        ("PK\3\4\0\0", "as CSV"),
        ("x,y\n1,2\n\n3,\n", "row 4: y"),
        (" ,Label,X,Y\n1,,2,3\n2,Mean,2,3\n", "row 3 .*summary"),
        ("x,y\n1,nan\n", "row 2: y"),
        ("x,y\n12,5,30,5\n", "row 2 .*semicolons"),
        ("12,5,30,5\n", "row 1 has 4 numbers"),
        ("x;y\n1,040;7.5\n", "row 2: 1,040"),
        ("time,x,y\n0.5,1,2\n", "row 1 .*times"),
        ("x,y,x\n1,2,3\n", "row 1: .*each be x"),
        ("x (mm),y (mm)\n1,2\n", "pixels"),
        ("X,Y,Slice,Frame\n1,2,3,4\n", "each be frame"),
    ],
)
def test_what_is_ambiguous_is_refused_with_its_row(tmp_path, text, named):
    with pytest.raises(ValueError, match=named):
        read(tmp_path, text)


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ('point,label,x,y,name\n0,a,1,2,nose\n1,b,1,2,"\'=tail"', ["nose", "=tail"]),
        ("name,x,y\nnose,1,2\n# 2,3,4\n# tail,5,6\n", ["nose", "# 2"]),
        (IN_FRAMES["DeepLabCut with animals"], ["a nose", "a nose"]),
        (IN_FRAMES["SLEAP"], ["a", "fly b.1"]),
    ],
)
def test_names_are_read_as_meant(tmp_path, text, names):
    assert read(tmp_path, text).names == names


def test_a_point_outside_the_frame_or_the_clip_is_refused_with_its_row(tmp_path):
    queries = read(tmp_path, IN_FRAMES["spreadsheet"])
    queries.check_inside((480, 1041))
    with pytest.raises(ValueError, match=r"p\.csv, row 6: .*854 x 480"):
        queries.check_inside((480, 854))
    np.testing.assert_array_equal(queries.indices(range(0, 9, 2)), [0, 2])
    for frames in (range(4), range(0, 9, 3)):
        with pytest.raises(ValueError, match=r"p\.csv, row 6: .*frame 4"):
            queries.indices(frames)


def test_too_many_points_are_refused_before_they_are_parsed(tmp_path):
    with pytest.raises(ValueError, match="limit"):
        read(tmp_path, "1,2\n" * 2 * MAX_POINTS)


def test_a_wide_pose_table_with_many_short_rows_is_refused(tmp_path):
    header = "frame_idx" + "".join(f",p{n}.x,p{n}.y" for n in range(2000))
    assert len(read(tmp_path, f"{header}\n0{',1,2' * 2000}").names) == 2000
    with pytest.raises(ValueError, match=r"p\.csv.*limit"):
        read(tmp_path, header + "\n0" * 2000)
