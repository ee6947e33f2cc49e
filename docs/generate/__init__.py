"""The generated parts of the manual. `python -m docs.generate` writes them."""

from pathlib import Path

from . import reference, results

ROOT = Path(__file__).parents[2]
WITH_FIGURES = (
    "README.md",
    "docs/results.md",
    "docs/research.md",
    "docs/studies.md",
    "docs/reference/defaults.md",
    "docs/reference/measurements.md",
)


def pages() -> dict[str, str]:
    """Return the current text of every generated page, by its path in the checkout."""
    figures = results.read_figures(ROOT / "docs/results.csv")
    figures += results.headline(figures)
    texts = {name: results.fill((ROOT / name).read_text(), figures) for name in WITH_FIGURES}
    return texts | {f"docs/reference/{name}.md": text for name, text in reference.pages().items()}
