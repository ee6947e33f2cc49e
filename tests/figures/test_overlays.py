"""Objects have the colours of their mask files, and sheets show names in any script."""

import av
import numpy as np
import pytest
from PIL import Image

from lrtl.figures import text
from lrtl.figures.overlays import (
    draw_objects,
    draw_segmentation,
    object_areas,
    object_boxes,
    object_colour,
)
from lrtl.figures.sheets import write_sheet
from lrtl.figures.videos import write_video
from lrtl.files.images import read_ids, write_mask


def test_objects_have_the_colours_of_their_mask_file(tmp_path):
    ids = np.zeros((60, 200), np.uint8)
    for place, number in enumerate((1, 2, 9, 200)):
        ids[30:55, 40 * place + 5 : 40 * place + 35] = number
    mask = ids > 0
    mask[30:55, 170:195] = True
    write_mask(tmp_path / "ids.png", ids)
    in_file = np.array(Image.open(tmp_path / "ids.png").convert("RGB"))
    assert object_areas(ids) == {1: 750, 2: 750, 9: 750, 200: 750}
    frame, centres = np.full((60, 200, 3), 100, np.uint8), np.s_[42, 20:160:40]
    overlay = draw_segmentation(frame, mask, ids, [1, 2, 9, 200])
    for picture in (overlay, draw_objects(frame, ids)):
        np.testing.assert_allclose(picture[centres], 35 + 0.65 * in_file[centres], atol=1)
    assert overlay[42, 180].tolist() == [170] * 3  # foreground without an id
    assert overlay[2, 2].tolist() == [100] * 3 and (frame == 100).all()


@pytest.mark.long
@pytest.mark.parametrize(
    "names", [("кот", "пёс"), ("猫", "犬"), ("बिल्ली", "कुत्ता"), ("a\udc80", "a\udc81")]
)
def test_sheets_of_different_names_look_different(names, tmp_path):
    """Boxes for missing glyphs would make them the same."""
    rows, sheets = {"frame": [np.zeros((20, 40, 3), np.uint8)]}, []
    for title, caption in ((0, 0), (1, 0), (0, 1)):
        write_sheet(names[title], [names[caption] * 30], rows, [], tmp_path / "sheet.png")
        sheets.append((tmp_path / "sheet.png").read_bytes())
    assert len({*sheets}) == 3


def test_characters_without_a_font_are_written_as_codes(monkeypatch):
    monkeypatch.setattr(text, "_system_font", lambda _: None)
    monkeypatch.setattr(text, "_font_for", text._font_for.__wrapped__)
    black = (0, 0, 0)
    assert text.render_text("猫", 14, black) == text.render_text("[U+732B]", 14, black)
    assert text.render_text("ж", 14, black).width < 20


def test_transparent_videos_keep_odd_sizes(tmp_path):
    write_video([np.zeros((61, 81, 4), np.uint8)] * 2, tmp_path / "a.webm", 25)
    with av.open(tmp_path / "a.webm") as video:
        assert (video.streams.video[0].height, video.streams.video[0].width) == (61, 81)


@pytest.mark.parametrize("largest", [255, 256, 65_535, 70_000])
def test_ids_of_any_size_are_stored_measured_and_drawn(tmp_path, largest):
    ids = np.zeros((40, 60), np.int32)
    ids[5:9, 50:], ids[20:30, 10:30], ids[35, 0], ids[9, :3] = largest, 7, 7, largest
    write_mask(tmp_path / "0.png", ids)
    np.testing.assert_array_equal(read_ids(tmp_path / "0.png", (40, 60)), ids)
    assert (Image.open(tmp_path / "0.png").mode == "P") == (largest == 255)
    assert object_areas(ids) == {7: 201, largest: 43}
    assert object_boxes(ids) == {7: np.s_[20:36, 0:30], largest: np.s_[5:10, 0:60]}
    picture = draw_segmentation(np.zeros((40, 60, 3), np.uint8), ids > 0, ids, [7, largest])
    assert picture[7, 55].any() and len(object_colour(largest)) == 3
