# lrtl with its Python and with torch for CUDA. docs/cluster.md shows how to use the image.
ARG PYTHON=3.15
FROM python:${PYTHON}-slim

# Without this, torch is PyPI's build, for CUDA 13. Older drivers and cards need cu126.
ARG CUDA=
# CoTracker's code and weights are under CC BY-NC 4.0: they are not for commercial use.
ARG COTRACKER=no
# Further packages, such as Snakemake's plugins for a cloud.
ARG PACKAGES=

ENV PIP_NO_CACHE_DIR=1 PIP_ROOT_USER_ACTION=ignore
# A dependency of Snakemake has no wheel, and needs a C compiler.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends gcc git libc6-dev \
    && rm -rf /var/lib/apt/lists/*

# Images are shared, so a mirror's login must not be copied into one.
RUN --mount=type=bind,target=/source cd /source \
    && if grep --recursive --files-with-matches '://[^/ ]*@' config.yaml profiles slurm; then \
    echo "These files have a login in a URL. Move it to ~/.netrc, and build again."; exit 1; fi

COPY . /opt/lrtl
WORKDIR /opt/lrtl
RUN if [ -n "$CUDA" ]; then python -m lrtl.machine.gpu "$CUDA" > /tmp/torch.sh && sh /tmp/torch.sh; fi
RUN pip install --constraint envs/constraints.txt '.[backbones]' $PACKAGES
RUN if [ "$COTRACKER" = yes ]; then pip install "$(grep -o 'git+.*' envs/cotracker.yaml)"; fi

# Google's Kubernetes mounts the driver and nvidia-smi here, and tells no program about them.
ENV LD_LIBRARY_PATH=/usr/local/nvidia/lib64 PATH=$PATH:/usr/local/nvidia/bin
# Apptainer mounts the home folder, and passes on each variable that the image does not set.
ENV PYTHONNOUSERSITE=1 PYTHONPATH="" PYTHONHOME=""

WORKDIR /work
CMD ["lrtl", "--help"]
