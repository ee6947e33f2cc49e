# CoTracker at a fixed commit, for `snakemake --sdm conda`: CC BY-NC 4.0, not for commercial use. The
# package and its pinned dependencies are installed by cotracker.post-deploy.sh.
channels: [conda-forge]
dependencies:
  - python=3.14
  - git
  - pip=26.2
  - pip:
      - git+https://github.com/facebookresearch/co-tracker@82e02e8029753ad4ef13cf06be7f4fc5facdda4d
