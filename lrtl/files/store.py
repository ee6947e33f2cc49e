"""Arrays of one sequence as Zarr 3 stores; the only module that imports zarr.

Values are fixed point (int16 with the CF attributes `scale_factor` and `_FillValue`), every chunk
and shard index under crc32c, every file in `SHA256SUMS`. A chunk is a unit of work: the flow of a
pair of frames, the tracks of a query frame, the components of a frame. A store is built under
`NAME.partial`, a file per chunk, which several processes may fill side by side; when it is
finished, chunks are gathered in shards of up to 64 and the whole store gets its name. An
interrupted build goes on with what is missing. A finished store has its metadata together too,
which zarr-python and xarray read and other readers of Zarr 3 may ignore: its folder need not be
listed, where other files are beside arrays.

The attribute `repeats` lists the frames that only repeat a picture. Their rows are empty, and gaps,
windows and the attribute `frames` count only the others.
"""

import json
import shutil
import tempfile
import warnings
from collections.abc import Callable, Generator
from contextlib import ExitStack, contextmanager, suppress
from itertools import batched
from math import prod
from pathlib import Path
from typing import Any, Self, cast

import numpy as np
import zarr
from filelock import lock_descriptor
from numcodecs import blosc
from zarr.codecs import BloscCodec, Crc32cCodec
from zarr.storage import LocalStore

from lrtl.files.formats import FORMAT, LaterFormatError, check_format, same_store
from lrtl.files.precisions import CHECK, serves
from lrtl.files.shards import chunk_in, is_intact, shard_of
from lrtl.files.whole import check_folder, unlisted_in, write_sums

MISSING = np.iinfo(np.int16).min
NO_INDEX = -1  # fills counts and indices, which `_FillValue` would turn into floats in xarray
SHARD_UNITS = 64
SHARD_BYTES = 128 * 2**20  # the largest shard, uncompressed; it is written from memory
SMALL = 1024  # bytes; arrays with smaller units are one chunk when finished
WRITING: Any = {"write_empty_chunks": True}  # so a chunk without a file is one that was lost


class NotFiniteError(ValueError):
    """Values were refused by a store. `where` names them."""

    def __init__(self, where: str, count: int, total: int) -> None:
        super().__init__(where, count, total)
        self.where = where

    def __str__(self) -> str:
        found = "{}: {} of {} values are not finite".format(*self.args)
        return f"{found}; nothing was stored; use precision float32 or other weights"


class Store:
    """A Zarr group of arrays with one chunk per unit, and a flag per finished unit."""

    def __init__(self, path: Path, group: zarr.Group, layout: dict | None = None) -> None:
        self.path, self._group, self._layout = path, group, layout or {}
        self.attributes: dict[str, Any] = dict(group.attrs)
        check_format(self.attributes, path)
        self._arrays: dict[str, zarr.Array] = {}
        self._done = np.asarray(array_of(group, "done")[:])
        # Callers count distinct pictures. These are the rows that those have in the arrays.
        self.rows = np.delete(np.arange(self._done.shape[-1]), self.attributes.get("repeats", []))
        self.has_repeats = len(self.rows) < self._done.shape[-1]

    @classmethod
    def open(cls, path: Path) -> Self:
        """Open a finished store for reading.

        Raises:
            ValueError: there is no whole store at `path`, or its metadata is damaged.
        """
        path = Path(path)
        try:
            check_folder(path, "*zarr.json")
            return cls(path, zarr.open_group(path, mode="r", zarr_format=3))
        except LaterFormatError:
            raise
        except (OSError, KeyError, ValueError, RuntimeError) as error:
            remedy = "delete it and run its rule again"
            raise ValueError(
                f"{path} is not a complete {cls.__name__} ({error}); {remedy}"
            ) from error

    @classmethod
    def _build(
        cls,
        path: Path,
        layout: dict,
        units: dict[str, int],
        attributes: dict,
        precision: str | None = None,
    ) -> Self:
        """Open the partial store of an interrupted build, or begin a new one.

        A partial store keeps its own precision if that serves the setting `precision`.
        """
        if Path(path).is_dir() and any(Path(path).iterdir()) and not (path / "zarr.json").exists():
            raise ValueError(f"{path} is not a Zarr store; choose another folder")
        if other := unlisted_in(Path(path)):
            remedy = "move it, or choose another folder"
            raise ValueError(f"{path} has files that lrtl did not write, such as {other}; {remedy}")
        partial = Path(f"{path}.partial")
        flags = {"shape": tuple(units.values()), "dtype": "bool", "dimensions": list(units)}
        layout = _with_rows(layout | {"done": flags}, len(attributes.get("repeats", [])))
        attributes = json.loads(
            json.dumps(attributes | {"format": FORMAT})
        )  # as they are read back

        def partial_store() -> Self:
            return cls(Path(path), zarr.open_group(partial, mode="r+", zarr_format=3), layout)

        if partial.exists():
            try:
                store = partial_store()
                kinds = (array_of(store._group, name).dtype for name in layout)
                same = [*kinds] == [array["dtype"] for array in layout.values()]
                wanted = _with_precision_of(store.attributes, attributes, precision)
                if same and same_store(store.attributes, wanted):
                    store._forget_lost()
                    return store
                print(f"{partial} has other settings; starting again")
            except LaterFormatError:
                raise
            except (FileNotFoundError, KeyError, ValueError, RuntimeError) as error:
                print(f"{partial} cannot be continued ({error}); starting again")
            _remove(partial)
        partial.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(".partial", f".{partial.stem}.", partial.parent) as folder:
            new = Path(folder) / "store"
            group = zarr.open_group(new, mode="w", zarr_format=3, attributes=attributes)
            for name, array in layout.items():
                chunks = (1,) * len(units) + array["shape"][len(units) :]
                _create(group, name, array, chunks)
            try:
                new.rename(partial)
            except OSError:
                if not partial.exists():  # it does where another process was first
                    raise
        try:
            return partial_store()
        except (FileNotFoundError, KeyError) as error:
            raise _removed(path) from error

    def _forget_lost(self) -> None:
        """Have the units computed again that have lost a chunk, as to a purge, or a power cut."""
        if lost := self._lost_units(lambda path: path.exists() and is_intact(path.read_bytes())):
            print(f"{self.path}.partial: {len(lost)} missing or damaged parts are computed again")
        for unit in lost:
            self._done[unit] = False

    def _lost_units(self, is_there: Callable[[Path], bool]) -> list[tuple[int, ...]]:
        """List the units of a partial store that are done, and lack a chunk of some array."""
        arrays = [*map(self._array, self._layout)]
        units = map(tuple, np.argwhere(self._done).tolist())
        return [u for u in units if not all(is_there(_chunk_path(one, u)) for one in arrays)]

    def coordinates(self) -> dict[str, np.ndarray]:
        """Values along dimensions, by their names, that a finished store has too."""
        return {}

    @property
    def is_sparse(self) -> bool:
        """Whether the store has only the frames that training reads."""
        return "excerpts" in self.attributes

    def held_frames(self) -> np.ndarray:
        """List the frames of which the store has a unit."""
        return np.unique(np.nonzero(self._done[..., self.rows])[-1])

    def is_done(self, *unit: int) -> bool:
        """Whether a unit of work is in the store."""
        return bool(self._done[self._row(unit)])

    def _row(self, unit: tuple[int, ...]) -> tuple[int, ...]:
        return (*unit[:-1], int(self.rows[unit[-1]]))

    def _put(self, unit: tuple[int, ...], **arrays) -> None:
        """Store a unit of some arrays, and that it is done."""
        unit = self._row(unit)
        try:
            done = array_of(self._group, "done")  # opened anew, to notice a removed store
            for name, values in arrays.items():
                self._array(name).with_config(WRITING)[unit] = values
            done[unit] = True
        except (FileNotFoundError, KeyError) as error:
            raise _removed(self.path) from error
        self._done[unit] = True

    def finish(self) -> None:
        """Gather the chunks in shards and give the store its final name.

        It is called when all units are in. The partial store is removed last: a kill on the way
        loses nothing. Of several processes that finish a store the first one's is kept.

        Raises:
            ValueError: the partial store is gone, and no process made a whole one of it.
        """
        partial = Path(f"{self.path}.partial")
        with _alone_with(partial) as found:
            if found:
                self._gather_all()
                _remove(partial)
        if not found and type(self).open(self.path).attributes != self.attributes:
            raise _removed(self.path)

    def _gather_all(self) -> None:
        """Put the store together from the partial one, which stays."""
        whole = Path(f"{self.path}.whole")
        _remove(whole)
        group = zarr.open_group(whole, mode="w", zarr_format=3, attributes=self.attributes)
        for name, array in self._layout.items():
            self._gather(group, name, array)
        for name, values in self.coordinates().items():
            array = {"dtype": values.dtype.name, "shape": values.shape, "dimensions": [name]}
            _create(group, name, array, values.shape)[:] = values
        if self._lost_units(Path.exists):  # they were read as empty
            raise ValueError(f"files of {self.path}.partial were deleted meanwhile; run again")
        with warnings.catch_warnings(action="ignore", category=UserWarning):  # not in Zarr 3 itself
            zarr.consolidate_metadata(group.store)
        write_sums(whole)
        _remove(self.path)
        whole.rename(self.path)

    def _gather(self, group: zarr.Group, name: str, array: dict) -> None:
        """Copy an array from the partial store: in shards, or as one chunk where it is small."""
        *leading, frames = array["shape"][: self._done.ndim]
        unit = array["shape"][self._done.ndim :]
        unit_bytes = prod(unit) * np.dtype(array["dtype"]).itemsize
        if unit_bytes < SMALL:
            values = self._stored(name, ())
            values[~self._done] = _fill_value(array)  # an earlier release may have begun the store
            _create(group, name, array, array["shape"])[:] = values
            return
        length = min(max(SHARD_BYTES // unit_bytes, 1), SHARD_UNITS, frames)
        ones = (1,) * len(leading)
        # A shard would also hold the units that were left out.
        if self.is_sparse or self.has_repeats:
            target = _create(group, name, array, (*ones, 1, *unit))
            for index in map(tuple, np.argwhere(self._done).tolist()):
                _write_chunk(target, index, self._encoded(name, index))
            return
        target = _create(group, name, array, (*ones, 1, *unit), (*ones, length, *unit))
        for first in np.ndindex(*leading):
            for number, some in enumerate(batched(range(frames), length)):  # noqa: B911
                chunks = [self._encoded(name, (*first, frame)) for frame in some]
                _write_chunk(target, (*first, number), shard_of(chunks, length))

    def _encoded(self, name: str, unit: tuple[int, ...]) -> bytes:
        """Read a chunk of the partial store as it is on disk. A unit that is not done has none."""
        path = _chunk_path(self._array(name), unit)
        if path.exists() and is_intact(chunk := path.read_bytes()):
            return chunk
        values = self._stored(name, unit)  # this names any damage
        files: dict[str, Any] = {}
        alone = self._layout[name] | {"shape": self._array(name).chunks}
        encoded = _create(zarr.create_group(files), name, alone, alone["shape"])
        encoded[:] = values.reshape(encoded.shape)
        return files[f"{name}/{_chunk_key(encoded, ())}"].to_bytes()

    def _array(self, name: str) -> zarr.Array:
        """Open an array once, since parsing its metadata takes as long as writing a chunk."""
        if name not in self._arrays:
            self._arrays[name] = array_of(self._group, name)
        return self._arrays[name]

    def _read(self, name: str, unit: tuple) -> np.ndarray:
        """Read one unit of an array, whose last index is the frame, or all of it for ()."""
        if unit:
            return self._stored(name, self._row(unit))
        return self._stored(name, ()).take(self.rows, self._done.ndim - 1)

    def _stored(self, name: str, unit: tuple) -> np.ndarray:
        array = self._array(name)
        try:
            return _read_unit(array, unit)
        except (ValueError, RuntimeError, OSError) as error:
            folder = cast(LocalStore, self._group.store).root
            where = f"{folder}: array {name}, frame {unit[-1] if unit else 'any'} (chunk {unit})"
            remedy = f"delete {folder} and run its rule again"
            raise ValueError(f"{where} is damaged ({error}); {remedy}") from error


def _with_precision_of(stored: dict, attributes: dict, precision: str | None) -> dict:
    """Give attributes the precision of a partial store, if that serves a setting."""
    if precision is None or not serves(stored.get("precision"), precision):
        return attributes
    keys = "precision", CHECK
    others = {key: value for key, value in attributes.items() if key not in keys}
    return others | {key: stored[key] for key in keys if key in stored}


def _with_rows(layout: dict[str, dict], more: int) -> dict[str, dict]:
    """Lengthen the arrays of a layout by the rows of repeated frames, which stay empty."""

    def shape(array: dict) -> tuple[int, ...]:
        named = zip(array["shape"], array["dimensions"], strict=True)
        return tuple(length + more * (name == "frame") for length, name in named)

    return {name: array | {"shape": shape(array)} for name, array in layout.items()}


def array_of(group: zarr.Group, name: str) -> zarr.Array:
    """An array of a group that has no groups in it."""
    return cast(zarr.Array, group[name])


def _read_unit(array: zarr.Array, unit: tuple) -> np.ndarray:
    """Read a unit. One in a shard is decompressed into its array, in half of zarr's time."""
    if unit and array.shards and [*map(type, array.compressors)] == [BloscCodec, Crc32cCodec]:
        length = array.shards[len(unit) - 1]
        number, place = divmod(unit[-1], length)
        if chunk := chunk_in(_chunk_path(array, (*unit[:-1], number)), place, length):
            values = np.empty(array.shape[len(unit) :], array.dtype)
            blosc.decompress(chunk, values)
            return values
    return np.asarray(array[unit])


def _chunk_key(array: zarr.Array, first: tuple[int, ...]) -> str:
    """Name the chunk or shard that has these first indices, and 0 in the others."""
    return array.metadata.encode_chunk_key(first + (0,) * (array.ndim - len(first)))


def _chunk_path(array: zarr.Array, first: tuple[int, ...]) -> Path:
    return cast(LocalStore, array.store).root / array.path / _chunk_key(array, first)


def _write_chunk(array: zarr.Array, first: tuple[int, ...], data: bytes) -> None:
    path = _chunk_path(array, first)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data)


def _create(group, name, array: dict, chunks: tuple, shards: tuple | None = None) -> zarr.Array:
    """Create an array with core codecs only: little-endian bytes, Blosc zstd, crc32c."""
    dtype = array["dtype"]
    codec = BloscCodec(cname="zstd", clevel=5, shuffle="shuffle", typesize=np.dtype(dtype).itemsize)
    return group.create_array(
        name,
        shape=array["shape"],
        chunks=chunks,
        shards=shards,  # their index is under crc32c by default
        dtype=dtype,
        compressors=[codec, Crc32cCodec()] if array.get("compressed", True) else [Crc32cCodec()],
        fill_value=_fill_value(array),
        dimension_names=array["dimensions"],
        attributes=array.get("attributes"),
        config=WRITING,
    )


def _fill_value(array: dict) -> float:
    """Choose what the missing units of an array read as. It is no valid value, if there is one."""
    if "_FillValue" in array.get("attributes", {}):
        return array["attributes"]["_FillValue"]
    return {"f": np.nan, "i": NO_INDEX}.get(np.dtype(array["dtype"]).kind, 0)


def _remove(store: Path) -> None:
    """Delete a store, its metadata first, so that what a kill leaves of it is not taken for one.

    What another process writes into it meanwhile may stay.
    """
    (store / "zarr.json").unlink(missing_ok=True)
    shutil.rmtree(store, ignore_errors=True)


def _removed(path: Path) -> ValueError:
    what = f"{path}.partial was deleted, or another process finished it"
    return ValueError(f"{what}; run again")


@contextmanager
def _alone_with(store: Path) -> Generator[bool]:
    """Wait for other processes that hold a store, where its file system has locks; is it there?"""
    metadata = store / "zarr.json"
    with ExitStack() as stack:
        with suppress(OSError):  # it is gone, or there are no locks
            lock_descriptor(stack.enter_context(open(metadata, "r+b")).fileno())
        yield metadata.exists()


def fixed_point(scale: float, units: str = "pixel") -> dict:
    """CF attributes of an array of integers in units of `scale`."""
    return {"scale_factor": scale, "_FillValue": MISSING, "units": units}


def quantise(values: np.ndarray, scale: float, where: str, dtype=np.int16) -> np.ndarray:
    """Values as integers in units of `scale`; those that do not fit are saturated and counted.

    Raises:
        ValueError: some are not finite; `where` names them.
    """
    if not np.isfinite(values).all():
        raise NotFiniteError(where, int((~np.isfinite(values)).sum()), values.size)
    return saturate(np.rint(np.asarray(values, np.float64) / scale), scale, where, dtype)


def saturate(fixed: np.ndarray, scale: float, where: str, dtype=np.int16) -> np.ndarray:
    """Values that do not fit as the largest ones that do; they are counted and printed."""
    limit = np.iinfo(dtype).max
    count = np.count_nonzero(np.abs(fixed) > limit)
    if count:
        print(f"{where}: {count} of {fixed.size} values beyond {scale * limit:.0f} px were clipped")
    return np.clip(fixed, -limit, limit).astype(dtype)
