"""Read the annotations of a user's sequence into object ids.

The meaning of a value is decided for the whole sequence, because one frame may lack an object. A
reading that is only likely gives a warning. If no reading is likely, the sequence is refused.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

import numpy as np

from lrtl.datasets.layout import VOID, any_object
from lrtl.datasets.listing import and_more
from lrtl.datasets.mask_files import (
    BLACK_PAINT,
    COLOUR,
    FLAT_WIDTH,
    ID_COLOURS,
    VOID_COLOURS,
    Decoded,
    decode,
    describe,
    extremes,
    flat_values,
    orientation,
    to_codes,
    to_colours,
)

MAX_GREY_ID = 31  # higher grey levels are shades, unless they number the objects
DEEP_VOID = 2**16 - 1  # `VOID` in a file of 16 bits
MAX_SHADES = 32  # more greys or colours are a soft mask, unless each of them fills a region
NOISE = 8  # levels by which a colour may miss black, or a blend of two others
EDGE_WIDTH = 9  # px; the blends of a soft mask lie in a band around its boundary
SURE_BORDER = 0.9  # a value that covers this fraction of the images' borders is their background
STRAY_AREA = 0.05  # relative to 255; ids with less area may be stray pixels in masks of 0 and 255
# The fractions of boundary pixels that `_artifacts` may find without a warning, and at most.
USUAL_ARTIFACTS, MAX_ARTIFACTS = 0.02, 0.25
THRESHOLD = "threshold it to black and white, or save object ids as an indexed PNG"
NO_OBJECT = "no annotation of the sequence has an object"


@dataclass
class Survey:
    """The codes in the annotations of a sequence."""

    area: Counter[int] = field(default_factory=Counter)
    border: Counter[int] = field(default_factory=Counter)  # pixels on the border of the image
    files: dict[int, list[Path]] = field(default_factory=lambda: defaultdict(list))
    solid: set[int] = field(default_factory=set)  # these fill a square of 3 px somewhere
    ids: set[int] = field(default_factory=set)  # these are known to be ids
    indices: dict[int, set[int]] = field(default_factory=lambda: defaultdict(set))  # -1: no palette

    def add(self, path: Path, mask: Decoded) -> None:
        """Count the codes of a file. Of a photograph, only the most frequent are kept."""
        area = Counter(dict(_counts(mask.codes).most_common(256)))
        self.area += area
        self.border += _counts(_border(mask.codes))
        self.solid |= flat_values(mask.codes, 3)
        self.ids |= area.keys() if mask.has_ids else set()
        for code in area:
            self.files[code].append(path)
            self.indices[code].add(code if mask.has_ids else (mask.indices or {}).get(code, -1))

    def blend(self) -> int | None:
        """Find a code that comes from soft edges or noise: a thin blend of two other codes."""
        codes = sorted(self.area.keys() - {BLACK_PAINT})
        thin = [code for code in codes if code not in self.solid | self.ids]
        if not thin or _are_ids(codes, self.ids):
            return None
        if len(codes) > MAX_SHADES:
            return thin[0]
        for code in thin:
            ends = to_colours(np.array([other for other in codes if other != code]))
            offset, step = to_colours(np.array(code)) - ends[:, None], ends - ends[:, None]
            along = ((offset * step).sum(-1) / (step**2).sum(-1).clip(1)).clip(0, 1)
            if len(ends) > 1 and np.abs(offset - along[..., None] * step).max(-1).min() <= NOISE:
                return code
        return None


class Annotations:
    """The ground truth of a sequence.

    Args:
        paths: the annotations, each named after a frame.
        frames: the frames.
        size: the height and width of the upright frames.

    Attributes:
        warnings: the guesses and doubts. Each names a file.

    Raises:
        ValueError: a file is unreadable, is of another size, or has no likely reading.
    """

    def __init__(self, paths: list[Path], frames: list[Path], size: tuple[int, int]) -> None:
        self.paths, self.size = paths, size
        self._frames = {frame.stem: frame for frame in frames}
        self._doubts: dict[str, dict[Path, None]] = defaultdict(dict)
        self._tones: tuple[int, int] | None = None  # of a soft mask
        self._area: Counter[int] = Counter()
        if paths:
            survey = self._survey()
            if (blend := survey.blend()) is not None:
                self._tones = _two_tones(survey, survey.files[blend][0])
                survey = self._survey()
            self._id_of = self._assign_ids(survey)
            self._inspect()
        self.warnings = [f"{and_more([*files])}: {text}" for text, files in self._doubts.items()]

    def read(self) -> Iterator[tuple[str, np.ndarray]]:
        """Yield the name and the ids (H, W) uint8 of each annotation. 0 is the background."""
        for path in self.paths:
            codes, ids = np.array(sorted(self._id_of.items())).T
            yield path.stem, ids.astype(np.uint8)[np.searchsorted(codes, self._decode(path).codes)]

    def summary(self) -> str:
        """Count the annotations and objects, and give their share of the pixels."""
        if not self.paths:
            return "no annotations"
        objects, total = self._area.keys() - {0, VOID}, self._area.total()
        counts = (len(self.paths), "annotation"), (len(objects), "object")
        covered = sum(self._area[number] for number in objects) / total
        return ", ".join(f"{count} {noun}{'s' * (count != 1)}" for count, noun in counts) + (
            f"; {covered:.1%} of the pixels are foreground, and {self._area[VOID] / total:.1%} void"
        )

    def _doubt(self, text: str, *paths: Path) -> None:
        if paths:
            self._doubts[text] |= dict.fromkeys(paths)

    def _survey(self) -> Survey:
        survey = Survey()
        for path in self.paths:
            survey.add(path, self._decode(path))
        return survey

    def _decode(self, path: Path) -> Decoded:
        mask = decode(path)
        if (size := mask.codes.shape) != self.size:
            remedy = "resize it with nearest-neighbour sampling"
            if size == self.size[::-1]:
                remedy = "rotate it to match the frame as viewers show it, after any EXIF rotation"
            raise ValueError(f"{path} is {size} px (H, W), and its frame is {self.size}; {remedy}")
        if mask.guess:
            self._doubt(mask.guess, path)
        if not self._tones:
            return mask
        if not np.isin(mask.codes, self._tones).all():
            self._doubt("soft edges or noise are thresholded at half, giving one object", path)
        return Decoded(_threshold(path, mask.codes, self._tones))

    def _assign_ids(self, survey: Survey) -> dict[int, int]:
        """Give each code its id."""
        codes = set(survey.area)
        background = self._background(survey)
        shades = sorted(codes - background)
        numbers = _stated_ids(survey, shades, background)
        if numbers:
            numbers = self._with_void(survey, numbers)
        elif len(shades) >= VOID:
            path = survey.files[shades[-1]][0]
            raise ValueError(f"{path} is in a sequence of {len(shades)} objects; keep at most 254")
        else:
            numbers = {code: rank for rank, code in enumerate(shades, 1)}
            files = [path for code in shades for path in survey.files[code]]
            are_apart = len(files) == len({*files})
            if len(shades) > 1 and (shades[0] < COLOUR or are_apart):
                self._doubt(
                    f"{len(shades)} grey levels or colours are read as {len(shades)} objects; give "
                    f"an object one value, and use ids below {MAX_GREY_ID + 1} if {VOID} is void",
                    survey.files[shades[-1]][0],
                )
        return dict.fromkeys(background, 0) | numbers

    def _background(self, survey: Survey) -> set[int]:
        """Choose the codes of the background."""
        codes, background = set(survey.area), {0}
        if BLACK_PAINT in codes:
            is_object = codes == {0, BLACK_PAINT}
            background |= set() if is_object else {BLACK_PAINT}
            meaning = "the object" if is_object else "background"
            text = f"black on a transparent layer is read as {meaning}"
            self._doubt(f"{text}; paint objects in white or colours", *survey.files[BLACK_PAINT])
        outer, count = survey.border.most_common(1)[0]
        path, is_sure = survey.files[outer][0], count >= SURE_BORDER * survey.border.total()
        has_black, are_ids = bool(codes & background), _are_ids(sorted(codes), survey.ids)
        is_binary = codes == {0, VOID} and VOID not in survey.ids
        if has_black and (outer in background or not is_sure or (are_ids and not is_binary)):
            return background
        is_likely = is_sure and not are_ids and len(codes) > 1 and not has_black
        if is_likely or (is_sure and survey.indices[outer] == {0}):
            self._doubt(f"{describe(outer)} fills the border, and is read as background", path)
            return {outer}
        if not has_black:
            raise ValueError(f"{path} has no background; make it 0, black or transparent")
        raise ValueError(
            f"{path} looks inverted, as {describe(outer)} fills its border; draw objects in "
            "white or colours on black, or give an object that really fills the frame the id 1"
        )

    def _with_void(self, survey: Survey, numbers: dict[int, int]) -> dict[int, int]:
        """Decide whether 255 is void beside other ids, or the object in a mask of 0 and 255."""
        void = [code for code, number in numbers.items() if number == VOID]
        objects = [code for code in numbers if code not in void]
        with_void = {path for code in void for path in survey.files[code]}
        with_both = sorted(with_void & {path for code in objects for path in survey.files[code]})
        if not with_both:
            if objects and void:
                self._doubt(
                    f"{VOID} is read as object 1, as no id is beside it", *sorted(with_void)
                )
            return numbers | dict.fromkeys(void, 1)
        area, void_area = (sum(survey.area[code] for code in part) for part in (objects, void))
        is_rare = 2 * len(with_both) < len(with_void) and not survey.ids.issuperset(objects)
        is_stray = area < STRAY_AREA * void_area and (is_rare or survey.solid.isdisjoint(objects))
        specks = {*objects} - survey.solid
        if is_stray or len(specks) > max(2, len(objects) / 2):
            raise ValueError(
                f"{with_both[0]} has stray pixels or noise beside {VOID}, which would make {VOID} "
                f"void in the whole sequence; {THRESHOLD}"
            )
        doubted = with_both if void_area > area else sorted(with_void.difference(with_both))
        self._doubt(f"{VOID} is void, and covers more than the objects; it is not scored", *doubted)
        return numbers

    def _inspect(self) -> None:
        """Measure the ids, and note results that are seldom meant."""
        edges, artifacts = 0, Counter[Path]()
        for path, (stem, ids) in zip(self.paths, self.read(), strict=True):
            self._area += _counts(ids)
            if any_object(_border(ids)).mean() > 0.5:
                self._doubt("objects cover most of the border; check that it is not inverted", path)
            turns = orientation(self._frames[stem]), orientation(path)
            is_proved = min(turns) <= 4 < max(turns) and self.size[0] != self.size[1]  # by its size
            if turns[0] != turns[1] and not is_proved:
                self._doubt(
                    "the frame has another EXIF rotation, and each is turned by its own; check "
                    "that they match in a viewer",
                    path,
                )
            artifacts[path], length = _artifacts(ids * (ids != VOID))
            edges += length
        ((worst, _),) = artifacts.most_common(1)
        text = "ids are speckled or outline each other; avoid smoothing, compression and dithering"
        if artifacts.total() > MAX_ARTIFACTS * edges:
            raise ValueError(f"{worst} is no clear mask: {text}")
        if artifacts.total() > USUAL_ARTIFACTS * edges:
            self._doubt(text, worst)
        if not self._area.keys() - {0, VOID}:
            self._doubt(NO_OBJECT, *self.paths)


def _are_ids(codes: list[int], known: set[int]) -> bool:
    """Tell whether codes are small numbers, 255, or the indices of a palette of ids."""
    limit = min(max(MAX_GREY_ID, len(codes)), VOID // 2)
    return all(code <= limit or code == VOID or code in known for code in codes)


def _stated_ids(survey: Survey, shades: list[int], background: set[int]) -> dict[int, int]:
    """Find the id that the files state for each shade. The result is empty if they do not."""
    indices = {code: max(survey.indices[code]) for code in shades}
    is_fixed = all(len(survey.indices[code]) == 1 and indices[code] > 0 for code in shades)
    is_ramp = all(code == index for code, index in indices.items())
    is_indexed = is_fixed and not is_ramp and all(survey.indices[c] <= {0} for c in background)
    if _are_ids(shades, survey.ids) and 0 not in shades and not (is_indexed and shades == [VOID]):
        return {code: code for code in shades}
    if is_indexed:
        return indices
    for scale in (1, DEEP_VOID // VOID):  # ids of 16 bits, or ids that were converted to 16 bits
        ids = {code: VOID if code == DEEP_VOID else code / scale for code in shades}
        if VOID not in shades and {*ids.values()} <= {*range(1, MAX_GREY_ID + 1), VOID}:
            return {code: int(number) for code, number in ids.items()}
    if not survey.ids - {0} and {*shades}.isdisjoint(VOID_COLOURS):
        return {}
    # These files, or some of them, were converted from the palette of DAVIS or PASCAL VOC.
    palettes = ID_COLOURS, np.where(ID_COLOURS == 191, 192, ID_COLOURS)
    usual = {int(code): n for palette in palettes for n, code in enumerate(to_codes(palette))}
    usual |= {code: code for code in survey.ids}
    if {*shades} <= usual.keys():
        return {code: usual[code] for code in shades}
    others = [code for code in shades if code not in VOID_COLOURS]
    if len(others) == len(shades):
        return {}
    return dict.fromkeys(shades, VOID) | {code: rank for rank, code in enumerate(others, 1)}


def _two_tones(survey: Survey, soft: Path) -> tuple[int, int]:
    """Find the two codes between which soft masks vary."""
    codes = np.array([code for code, _ in survey.area.most_common()])
    distances = np.linalg.norm(to_colours(codes) - to_colours(codes[:1]), axis=-1)
    tones = int(codes[0]), int(codes[np.argmax(distances > distances.max() / 2)])
    if not survey.solid.issuperset(tones):
        raise ValueError(f"{soft} has many shades, and is no clear mask; {THRESHOLD}")
    return tones


def _threshold(path: Path, codes: np.ndarray, tones: tuple[int, int]) -> np.ndarray:
    """Replace each code (H, W) by the nearer of two tones. A tone near black becomes 0."""
    values, where = np.unique(codes, return_inverse=True)
    ends = to_colours(np.array(tones))
    distances = np.linalg.norm(to_colours(values)[:, None] - ends, axis=-1)
    nearer = distances.argmin(1)[where]
    is_blend = (distances.min(1) > np.linalg.norm(ends[0] - ends[1]) / 4)[where]
    astray = np.count_nonzero(is_blend & np.equal(*extremes(nearer, EDGE_WIDTH)))
    if astray > np.count_nonzero(nearer) / 100 or flat_values(codes, FLAT_WIDTH) - {*tones}:
        raise ValueError(
            f"{path} has more than an object and a background, in a sequence with soft edges or "
            "noise; give each object one value, without antialiasing, smoothing or compression"
        )
    return np.where(ends.max(1) <= 2 * NOISE, 0, tones).astype(np.int32)[nearer]


def _artifacts(ids: np.ndarray) -> tuple[int, int]:
    """Count the pixels of ids (H, W) that are specks or thin blends, and those at boundaries."""
    least, greatest = extremes(ids, 3)
    is_thin = extremes(least == greatest, 3)[1] == 0
    around = np.pad(ids, 1, "edge")
    sides = around[:-2, 1:-1], around[2:, 1:-1], around[1:-1, :-2], around[1:-1, 2:]
    is_speck = np.logical_and.reduce([side != ids for side in sides])
    is_blend = is_thin & (least < ids) & (ids < greatest)
    edges = int((least < greatest).sum())
    is_speck &= is_speck.sum() > edges / 10  # fewer are the thin parts of objects, such as strings
    return int((is_speck | is_blend).sum()), edges


def _border(image: np.ndarray) -> np.ndarray:
    return np.concatenate([image[0], image[-1], image[:, 0], image[:, -1]])


def _counts(values: np.ndarray) -> Counter[int]:
    found, counts = np.unique(values, return_counts=True)
    return Counter(dict(zip(found.tolist(), counts.tolist(), strict=True)))
