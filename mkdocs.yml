# `make site` makes a site of these pages; `make lint` checks their links.
site_name: lrtl
site_description: Learn to segment what moves in videos, without labels
theme:
  name: mkdocs
  highlightjs: false          # it would come from elsewhere: the site needs no network
  locale: en
hooks: [docs/hooks.py]        # README.md is the first page
validation:
  anchors: warn
  unrecognized_links: warn
exclude_docs: hooks.py
nav:
  - Start: index.md
  - Your own clips: clips.md
  - Exports: export.md
  - Input limits and decoding: limits.md
  - Which command for which need: needs.md
  - Gallery: gallery.md
  - How it works: [method.md, probe.md, robust.md, motion.md, movi.md]
  - Results: [tables.md, proposers.md, refinement.md, products.md]
  - At scale: cluster.md
  - Upgrading: upgrading.md
  - Building on it: [extending.md, CONTRIBUTING.md]
