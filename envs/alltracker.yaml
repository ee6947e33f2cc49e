# AllTracker at a fixed commit, for `snakemake --sdm conda`: MIT. Its code is no package:
# alltracker.post-deploy.sh puts a checkout on Python's path, and installs this package with its pinned
# dependencies and the torchvision that matches the build of torch.
channels: [conda-forge]
dependencies:
  - python=3.14
  - git
  - pip=26.2
  - pip:
      - einops==0.8.2
