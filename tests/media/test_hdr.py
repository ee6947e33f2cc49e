"""SDR colours, encoded as HDR by the formulas of ITU-R BT.2100, come back when they are read."""

import av
import numpy as np
import pytest

from lrtl.media.decoding import decode
from lrtl.media.hdr import HLG, PQ

TO_BT2020 = [[0.6274, 0.3293, 0.0433], [0.0691, 0.9195, 0.0114], [0.0164, 0.0880, 0.8956]]
LUMA = [0.2627, 0.6780, 0.0593]
COLOURS = [*([v] * 3 for v in (0, 32, 128, 235)), [220, 30, 30], [224, 172, 140], [40, 160, 60]]
HIGHLIGHTS = [[v] * 3 for v in (255, 280, 400)]


def signal_of(colours, transfer):
    light = 203 * (np.array(colours) / 255) ** 2.4 @ np.transpose(TO_BT2020)  # cd/m²
    if transfer == PQ:
        power = (light / 10000) ** (2610 / 16384)
        return ((3424 / 4096 + 2413 / 128 * power) / (1 + 2392 / 128 * power)) ** (2523 / 32)
    scene = light / 1000 * np.maximum(light @ LUMA / 1000, 1e-9)[:, None] ** (-0.2 / 1.2)
    bright = 0.17883277 * np.log(np.maximum(12 * scene - 0.28466892, 1e-9)) + 0.55991073
    return np.where(scene <= 1 / 12, np.sqrt(3 * scene), bright)


@pytest.mark.parametrize("transfer", [HLG, PQ])
def test_hdr_is_shown_as_sdr(tmp_path, capsys, transfer):
    signal = signal_of(COLOURS + HIGHLIGHTS, transfer)
    luma = signal @ LUMA
    chroma = (signal[:, 2] - luma) / 1.8814, (signal[:, 0] - luma) / 1.4746
    codes = np.stack([64 + 876 * luma, *(512 + 896 * c for c in chroma)], -1).round()
    planes = np.tile(np.repeat(64 * codes, 16, 0), (40, 1, 1)).astype(np.uint16)
    with av.open(tmp_path / "phone.mov", "w") as video:
        stream = video.add_stream("libx264", rate=30, options={"qp": "0"})
        stream.cctx.height, stream.cctx.width, stream.cctx.pix_fmt = (
            *planes.shape[:2],
            "yuv420p10le",
        )
        frame = av.VideoFrame.from_ndarray(planes, "yuv444p16le").reformat(format="yuv420p10le")
        for tagged in (stream.codec_context, frame):
            tagged.color_trc, tagged.color_primaries, tagged.colorspace = transfer, 9, 9
        video.mux(stream.encode(frame) + stream.encode())
    shown = next(decode(tmp_path / "phone.mov"))[-1, 8::16].astype(int)
    np.testing.assert_allclose(shown[: len(COLOURS)], COLOURS, atol=4)
    assert (np.diff(shown[len(COLOURS) :, 0], prepend=235) > 0).all()  # they are not clipped
    assert "HDR" in capsys.readouterr().out
