# The environment of most rules, for `snakemake --sdm conda`. lrtl.post-deploy.sh installs lrtl with
# its pinned dependencies.
channels: [conda-forge]
dependencies:
  - python=3.14
  - pip=26.2
  - pip:
      - transformers==5.27.1
