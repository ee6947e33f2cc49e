"""The summary says how complete each path is."""

from lrtl.postprocess.notes import describe_gaps

OBJECTS = [{"id": 1, "frames": 150}, {"id": 2, "frames": 130}]


def test_an_id_that_lacks_rows_is_named_only_in_a_closed_arena():
    (note,) = describe_gaps({"closed": True, "stated": 2}, OBJECTS, 150)
    assert note.endswith("lack rows: id 2 in 20 of 150 frames.")
    assert not describe_gaps({}, OBJECTS, 150)
    assert not describe_gaps({"closed": True}, OBJECTS[:1], 150)


def test_of_many_such_ids_the_worst_are_named():
    objects = [{"id": n, "frames": 100 - n} for n in range(1, 9)]
    (note,) = describe_gaps({"closed": True}, objects, 100)
    assert "rows: id 8 in 8 of" in note and "and 3 more" in note and "id 3 " not in note


def test_a_covered_region_is_named_once():
    interval = {"covered": [{"x": [0, 80], "y": [7, 27]}]}
    (note,) = describe_gaps({"intervals": [interval, interval]}, OBJECTS, 150)
    assert "x 0-80, y 7-27" in note
