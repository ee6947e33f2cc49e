"""Add the checkout's own texts to the site, and bring the generated pages up to date."""

from generate import ROOT, pages
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

PAGES = {"README.md": "index.md", "CONTRIBUTING.md": "CONTRIBUTING.md"}
PAGES |= {"CHANGELOG.md": "CHANGELOG.md"}
LINKED = ("CITATION.cff", "examples/own_clip.ipynb")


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
