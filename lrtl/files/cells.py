"""Keep names in the cells of a CSV file as text, whichever program reads it."""

import re

MONTH = (
    "jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?|sep(t|tember)?|oct(ober)?"
    "|nov(ember)?|dec(ember)?"
)
VALUES = (  # whole cells that a spreadsheet, pandas or R does not read as text
    r"[\d\s.,:/%+-]+(e[+-]?\d+)?|inf(inity)?|true|false",
    rf"\d{{1,2}}[ /-]?({MONTH})([ /-]?\d{{2,4}})?|({MONTH})[ /-]?\d{{1,4}}(,? \d{{4}})?",
    r"\d{1,2}(:\d\d){0,2} [ap]m?",
    r"(?-i:NA|N/A|n/a|NaN|nan|NULL|null|None|<NA>|#NA|#N/A( N/A)?|1\.#IND|1\.#QNAN)",  # missing
)
NOT_TEXT = re.compile(rf"'*(\s*[=+\-@]|[\t\r\n]|({'|'.join(VALUES)})\Z)", re.I)


def guard(text: str) -> str:
    """Put an apostrophe before a name that looks like a formula, number, date or missing value."""
    return f"'{text}" if NOT_TEXT.match(text) else text


def as_text(text: str) -> str:
    """Make a CSV cell that a spreadsheet shows as text, with an apostrophe in front if needed.

    >>> print(*map(as_text, ["cam_1", "=1+1", "007", "a;b"]))
    cam_1 "'=1+1" "'007" "a;b"
    """
    text = guard(text)
    return text if re.fullmatch(r"[\w.-]*", text) else '"{}"'.format(text.replace('"', '""'))
