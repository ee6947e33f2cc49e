"""A short dataset, for tests of the workflow whose time grows with the number of frames."""

from lrtl.files.images import encode_jpeg, write_mask
from lrtl.settings.layers import read_yaml

FRAMES = 12


def write_short_dataset(checkout, sequence):
    """Write a sequence's first frames as a folder dataset. Return its settings, the demo's."""
    folder = checkout / "short"
    images = folder / "JPEGImages" / sequence.name
    images.mkdir(parents=True)
    for t, name in enumerate(sequence.frames[:FRAMES]):
        (images / f"{name}.jpg").write_bytes(encode_jpeg(sequence.frame(t)))
        write_mask(folder / "Annotations" / sequence.name / f"{name}.png", sequence.mask(t))
    return read_yaml(checkout / "config.yaml")["datasets"]["demo"] | {"folder": str(folder)}
