"""Add the checkout's own texts to the site, and bring the generated pages up to date."""

import re

from generate import ROOT, pages
from markdown import Extension, Markdown
from markdown.preprocessors import Preprocessor
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.plugins import event_priority
from mkdocs.structure.files import File, Files

PAGES = {"README.md": "index.md", "CONTRIBUTING.md": "CONTRIBUTING.md"}
PAGES |= {"CHANGELOG.md": "CHANGELOG.md"}
LINKED = ("CITATION.cff", "examples/own_clip.ipynb", "examples/tracks.ipynb")
DOCTEST = re.compile(r"(?<=\n\n)>>> .*(?:\n.+)*")


class FenceDoctests(Preprocessor, Extension):
    """Show the examples of docstrings as code. Markdown would read them as quotations."""

    def extendMarkdown(self, md: Markdown) -> None:
        """Run before fenced code is read."""
        md.preprocessors.register(self, "doctests", 26)

    def run(self, lines: list[str]) -> list[str]:
        """Put a fence around each paragraph that starts with a prompt."""
        text = "\n".join(["", "", *lines])
        return DOCTEST.sub("```pycon\n\\g<0>\n```", text).split("\n")


@event_priority(1)  # before mkdocstrings copies the extensions
def on_config(config: MkDocsConfig) -> None:
    """Add the extension for doctests."""
    config.markdown_extensions.append(FenceDoctests())


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add the files from outside docs/, and adapt links to the folders of the site."""
    generated = pages()
    for page in files.documentation_pages():
        text = generated.get(f"docs/{page.src_uri}", page.content_string)
        for name in (*PAGES, *LINKED):
            text = text.replace(f"../{name}", PAGES.get(name, name))
        page.content_string = text
    for name, page in PAGES.items():
        text = generated.get(name) or (ROOT / name).read_text()
        files.append(File.generated(config, page, content=text.replace("](docs/", "](")))
    for name in LINKED:
        files.append(File.generated(config, name, abs_src_path=str(ROOT / name)))
    return files
