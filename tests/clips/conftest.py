from tests.clips.fakes import segmented  # noqa: F401
