"""Small videos of synthetic scenes."""

from fractions import Fraction

import av
import numpy as np

from lrtl.activity.cuts import mark_cuts


def scene(hue, t, height=60, width=98):
    """A smooth picture that pans; `hue` makes scenes that are nothing alike."""
    y, x = np.mgrid[:height, :width]
    wave = np.sin((x + 2 * t) / 9) + np.cos(y / (7 + hue))
    channels = [127 + 60 * np.roll([1, -1, 0.3], hue)[c] * wave for c in range(3)]
    return np.clip(np.stack(channels, -1) + 40 * (hue - 1), 0, 255).astype(np.uint8)


def find_cuts(frames):
    """List the indices at which shots begin, and the number of frames."""
    cuts = (t for t, (_, is_cut) in enumerate(mark_cuts(frames, np.asarray)) if is_cut)
    return [0, *cuts, len(frames)]


def write_video(path, frames, pixels="yuv420p", codec="libx264", times=None, rate=25):
    with av.open(path, "w") as video:
        stream = video.add_stream(codec, rate=Fraction(rate))
        stream.cctx.height, stream.cctx.width = frames[0].shape[:2]
        stream.cctx.pix_fmt = pixels
        for index, frame in enumerate(frames):
            picture = av.VideoFrame.from_ndarray(frame, format="rgb24")
            picture.pts = index if times is None else times[index]
            video.mux(stream.encode(picture))
        video.mux(stream.encode())
