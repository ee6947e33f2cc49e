"""What several files of tests share."""

from lrtl.settings.rigid import MoviConfig
from tests.small import read_config


def settings(**changes) -> MoviConfig:
    """The defaults, changed."""
    return MoviConfig(**read_config()["movi"] | changes)
