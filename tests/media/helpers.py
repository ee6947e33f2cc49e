"""What several files of tests share."""

import struct
from fractions import Fraction

import av
import cv2
import numpy as np

from tests.datasets.videos import scene


def set_aperture(path, width, height, x=0, y=0):
    """Add a clean aperture to an MP4 file whose index is at its end."""
    data = bytearray(path.read_bytes())
    for name in (b"moov", b"trak", b"mdia", b"minf", b"stbl", b"stsd", b"avc1"):
        at = data.index(name, data.rindex(b"moov")) - 4
        struct.pack_into(">I", data, at, struct.unpack_from(">I", data, at)[0] + 40)
    at = data.rindex(b"avcC") - 4
    data[at:at] = struct.pack(">I4s8i", 40, b"clap", width, 1, height, 1, x, 1, y, 1)
    path.write_bytes(data)
    return path


FRAMES = [scene(0, t) for t in range(12)]


def write(path, frames=FRAMES, codec="libx264", pixels="yuv420p", lengths=None, **options):
    """Write frames, each shown for so many ms; `options` are of the stream."""
    with av.open(path, "w", format=options.pop("format", None)) as video:
        rate = options.pop("rate", 25)
        stream = video.add_stream(codec, rate=rate, options=options.pop("tuning", {}))
        stream.cctx.height, stream.cctx.width = frames[0].shape[:2]
        stream.cctx.pix_fmt = pixels
        for name, value in options.items():
            setattr(stream.codec_context, name, value)
        if lengths:
            stream.codec_context.time_base = Fraction(1, 1000)
            stream.codec_context.flags |= av.codec.context.Flags.frame_duration
        for index, frame in enumerate(frames):
            layout = "rgba" if frame.shape[-1] == 4 else "rgb24"
            picture = av.VideoFrame.from_ndarray(frame, format=layout).reformat(format=pixels)
            picture.pts, picture.time_base = index, 1 / Fraction(rate)
            if lengths:
                picture.pts, picture.time_base = sum(lengths[:index]), Fraction(1, 1000)
                picture.duration = lengths[index]
            video.mux(stream.encode(picture))
        video.mux(stream.encode())
    return path


def set_matrix(path, xx, xy, yx, yy):
    """Set the display matrix of an MP4 file's track."""
    matrix = [round(65536 * v) for v in (xx, xy, 0, yx, yy, 0)]
    data = bytearray(path.read_bytes())
    at = data.index(b"tkhd") + 44
    data[at : at + 36] = struct.pack(">9i", *matrix, 0, 0, 2**30)
    path.write_bytes(data)


def circling(seconds):
    """Draw a dark animal that circles at 60 pixels a second."""
    place = (64 + 48j + 30 * np.exp(2j * seconds)) * 16
    frame, centre = np.full((96, 128, 3), 190, np.uint8), (round(place.real), round(place.imag))
    return cv2.circle(frame, centre, 16 * 8, (35, 35, 35), -1, cv2.LINE_AA, 4)


def warm(low, span, count=6):
    """Draw noise on which a warm animal appears late, and a hot pixel."""
    frames = low + np.random.default_rng(0).integers(0, span // 8, (count, 100, 130))
    frames[count // 2 :, 20:40, 30:60] += span * 7 // 8
    frames[:, 0, 0] = low + span + 20
    return frames.astype(np.uint16)


def record_deep(path, frames, pixels, codec="ffv1", **options):
    """Write values as the first plane, or as all three of RGB. Chroma is neutral."""
    with av.open(path, "w") as file:
        stream = file.add_stream(codec, 25, options, width=130, height=100, pix_fmt=pixels)
        for values in frames:
            frame = av.VideoFrame(130, 100, pixels)
            neutral = 2 ** (frame.format.components[0].bits - 1)
            for n, plane in enumerate(frame.planes):
                rows = np.frombuffer(plane, ">u2" if "be" in pixels else "<u2")
                is_luma = n == 0 or frame.format.is_rgb
                rows.reshape(plane.height, -1)[:, : plane.width] = values if is_luma else neutral
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return path
