# `make site` builds the manual as a site, and `make lint` checks its links.
site_name: lrtl
site_description: Segment moving objects in video without labels
theme:
  name: mkdocs
  highlightjs: false          # it loads from a CDN, and the site must work offline
  locale: en
hooks: [docs/hooks.py]        # adds README.md as the first page, and generates the reference
plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          options:
            heading_level: 3
            show_source: false
            show_root_toc_entry: false
            separate_signature: true
            docstring_options: {warn_missing_types: false, returns_multiple_items: false, returns_named_value: false}
validation:
  anchors: warn
  unrecognized_links: warn
exclude_docs: |
  *.py
  __pycache__/
nav:
  - Home: index.md
  - Guides:
      - install.md
      - downloads.md
      - tutorial.md
      - training.md
      - clips.md
      - inputs.md
      - datasets.md
      - export.md
      - tracks.md
      - reproduce.md
      - cluster.md
      - caching.md
      - research.md
      - diagnosis.md
      - extending.md
      - upgrading.md
  - how-it-works.md
  - results.md
  - studies.md
  - limitations.md
  - Reference:
      - Overview: reference/index.md
      - reference/cli.md
      - reference/python.md
      - reference/config.md
      - reference/experiments.md
      - reference/formats.md
      - reference/decoding.md
      - reference/sources.md
      - reference/output-folders.md
      - reference/exports.md
      - reference/failures.md
      - reference/papers.md
      - reference/gpus.md
      - reference/cache.md
      - reference/algorithms.md
      - reference/variants.md
      - reference/defaults.md
      - reference/measurements.md
      - reference/glossary.md
      - reference/earlier-releases.md
  - Project: [CONTRIBUTING.md, CHANGELOG.md]
