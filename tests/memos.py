"""Keep the results of pure functions that many tests call with the same input.

Each distinct input is still computed. Nothing is kept between runs of pytest.
"""

import hashlib
import os
import pickle
from copy import deepcopy
from pathlib import Path

import numpy as np

from lrtl.files import code, yaml_files
from lrtl.settings import layers

FOLDER = "LRTL_TEST_MEMOS"  # the variable that names the folder of shared results
MIN_LENGTH = 1000  # characters; a shorter text is parsed quickly


def shared_folder():
    return Path(os.environ[FOLDER])


def shared(function, folder, key_of=lambda *arguments: arguments):
    """Wrap a function so that all processes share its results."""

    def call(*arguments):
        key = ascii((function.__name__, key_of(*arguments)))
        note = folder / hashlib.sha1(key.encode()).hexdigest()
        if note.exists():
            return pickle.loads(note.read_bytes())
        result = function(*arguments)
        unfinished = folder / os.urandom(8).hex()
        unfinished.write_bytes(pickle.dumps(result))
        unfinished.rename(note)
        return result

    return call


def by_length(for_short, for_long):
    """Choose between two functions by the length of their text."""

    def call(text, *rest):
        is_long = isinstance(text, str) and len(text) >= MIN_LENGTH
        return (for_long if is_long else for_short)(text, *rest)

    return call


def share_parsing():
    """Parse lrtl's source and the config files once for all processes.

    Every dry run in a new folder would parse them again.
    """
    folder = shared_folder()
    code._read = shared(code._read, folder, lambda path: (path, _digest(path)))
    parse = yaml_files.parse_yaml
    yaml_files.parse_yaml = layers.parse_yaml = by_length(parse, shared(parse, folder))


def _digest(path):
    return hashlib.sha1(path.read_bytes()).hexdigest()


def fingerprint(value):
    """Return a hashable key for the content of an array."""
    array = np.ascontiguousarray(value)
    return array.shape, array.dtype, hashlib.sha1(array).digest()


def memoised(method, settings_of):
    """Keep a method's results by its array arguments, and by `settings_of` its instance."""
    results = {}

    def call(instance, *arrays):
        key = settings_of(instance), *map(fingerprint, arrays)
        if key not in results:
            results[key] = method(instance, *arrays)
        return deepcopy(results[key])

    return call
