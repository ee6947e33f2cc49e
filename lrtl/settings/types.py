"""What settings may be: types, and errors that name them."""

from collections.abc import Collection
from typing import Annotated, Any, Literal

from pydantic import BeforeValidator, ConfigDict, Field, ValidationError
from pydantic_core import CoreSchema, PydanticCustomError, core_schema

from lrtl.settings.custom import is_custom, spell_options

Share = Annotated[float, Field(ge=0, le=1)]
Side = Annotated[int, Field(ge=16)]
Size = tuple[Side, Side]
Components = Annotated[int, Field(ge=2, le=255)]
Precision = Literal["float32", "bfloat16", "float16"]  # of stores, the same on any machine
Options = Annotated[str, BeforeValidator(spell_options)]  # a mapping in a config
STRICT = ConfigDict(extra="forbid", use_attribute_docstrings=True)


class OneOf:
    """A name out of some that others may add to."""

    def __init__(self, names: Collection[str]) -> None:
        self.names = names

    def __get_pydantic_core_schema__(self, *_: Any) -> CoreSchema:
        """Have pydantic compare with the names."""
        return core_schema.literal_schema(list(self.names))


class OneOfOrCustom(OneOf):
    """A name out of some, or the `module:name` of a user's code."""

    def __get_pydantic_core_schema__(self, *_: Any) -> CoreSchema:
        """Have pydantic call `check`."""
        return core_schema.no_info_after_validator_function(self.check, core_schema.str_schema())

    def __get_pydantic_json_schema__(self, *_: Any) -> dict[str, Any]:
        """List the names for the reference."""
        return {"enum": [*self.names, "module:name"]}

    def check(self, name: str) -> str:
        """Return a name that is valid."""
        if name in self.names or is_custom(name):
            return name
        names = {"names": ", ".join(map(repr, self.names))}
        raise PydanticCustomError("unknown_name", "{names} or your own module:name", names)


class TargetError(ValueError):
    """The config cannot give a target. The workflow prints the message without a traceback."""


def require(condition: bool, name: str, value: Any, expected: str) -> None:
    """Raise ValueError that names a setting, unless a condition holds."""
    if not condition:
        raise ValueError(f"{name} is {value!r}, expected {expected}")


def explain(error: ValidationError, value: str = "") -> str:
    """The first fault that pydantic found, in one line; what is no part of a `value` is itself."""
    fault = error.errors(include_url=False)[0]
    places = (str(part) for part in fault["loc"])
    name = ".".join(part for part in places if "[" not in part) or value  # list[str] is a type
    if fault["type"] == "value_error":
        return str(fault["ctx"]["error"])
    if fault["type"] in ("missing", "missing_argument"):
        return f"{name} is missing"
    if fault["type"] in ("extra_forbidden", "unexpected_keyword_argument"):
        return f"{name} is unknown"
    expected = fault["msg"].removeprefix("Input should be ")
    return f"{name} is {fault['input']!r}, expected {expected}"
