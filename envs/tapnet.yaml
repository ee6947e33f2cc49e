# TAPIR and BootsTAPIR at a fixed commit, for `snakemake --sdm conda`. The published package depends on
# JAX; tapnet.post-deploy.sh installs it without, and this package with its pinned dependencies.
channels: [conda-forge]
dependencies:
  - python=3.14
  - git
  - pip=26.2
  - pip:
      - dm-tree==0.1.10
      - einshape==1.0
