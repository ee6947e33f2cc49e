"""Escape text for LaTeX, so that it compiles with any engine and without further packages."""

import re
import unicodedata
from itertools import groupby

GREEK = "αβγδεζηθικλμνξπρστυφχψωΓΔΘΛΞΠΣΦΨΩ"  # the letters for which LaTeX has a command
# Beside those, pdfLaTeX's default fonts have ASCII, most of Latin-1 and Latin Extended-A, and the
# common punctuation.
FOREIGN = re.compile(r"(?:[^ -~\xa0-\u017f–—‘’“”…€]|[«»ÐÞðþĄąĐđĘęĦħĮįĸĿŀŉŊŋŦŧŲųſ])+")
LIGATURE = re.compile(r"([-',])(?=\1)")  # two of these would become a dash or a quotation mark
FOREIGN_COMMAND = r"\lrtltext"
# Its arguments are a text, one of its characters, and its code points. pdfLaTeX prints the last,
# unless the document has chosen a font encoding with that character.
FOREIGN_DEFINITION = (
    r"\providecommand{\lrtltext}[3]{\ifdefined\Umathchar#1\else"
    r"\ifnum\pdfstrcmp{\csname f@encoding\endcsname}{OT1}=0 #3\else"
    r"\ifcsname u8:\detokenize{#2}\endcsname#1\else#3\fi\fi\fi}%"
)


def _greek_command(letter: str) -> str:
    name = unicodedata.name(letter).split()[-1].replace("LAMDA", "LAMBDA")
    return rf"$\{name.capitalize() if letter.isupper() else name.lower()}$"


COMMANDS = str.maketrans(
    {character: f"\\{character}" for character in "&%$#_{}"}
    | {letter: _greek_command(letter) for letter in GREEK}
    | {
        "\\": r"\textbackslash{}",
        "~": r"\textasciitilde{}",
        "^": r"\textasciicircum{}",
        "<": r"\textless{}",
        ">": r"\textgreater{}",
        "|": r"\textbar{}",
        "`": r"\textasciigrave{}",
        '"': r"\texttt{\char34}",
        "±": r"$\pm$",
        "≤": r"$\leq$",
        "≥": r"$\geq$",
        "−": "$-$",
        "\t": " ",
    }
)


def as_latex(line: str) -> str:
    r"""Escape a line of text. If the result has `FOREIGN_COMMAND`, it needs `FOREIGN_DEFINITION`.

    >>> print(as_latex("L_eye 5% 猫"))
    L\_eye 5\% \lrtltext{猫}{猫}{[U+732B]}
    """
    escaped = unicodedata.normalize("NFC", line).translate(COMMANDS)
    escaped = FOREIGN.sub(_foreign, LIGATURE.sub(r"\1{}", escaped))
    return re.sub(r"^(?=[\[*])", "{}", escaped)  # the \\ that ends the row before takes [ and *


def _foreign(found: re.Match[str]) -> str:
    return "".join(_of_one_script("".join(run)) for _, run in groupby(found[0], _script))


def _script(character: str) -> str:
    """Name a character's script. The name is empty for control characters."""
    return unicodedata.name(character, "").partition(" ")[0]


def _of_one_script(text: str) -> str:
    codes = "[{}]".format(" ".join(f"U+{ord(character):04X}" for character in text))
    if not _script(text[0]):  # no engine reads these
        return f"{{{codes}}}"
    return rf"{FOREIGN_COMMAND}{{{text}}}{{{max(text)}}}{{{codes}}}"
