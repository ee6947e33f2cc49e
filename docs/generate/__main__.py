"""Write the reference pages and the tables of results: `python -m docs.generate`."""

from . import ROOT, pages

for name, text in pages().items():
    path = ROOT / name
    if not path.exists() or path.read_text() != text:
        path.write_text(text)
        print(f"Wrote {name}")
