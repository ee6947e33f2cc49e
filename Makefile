# make demo and make test set everything up on a bare machine with Python 3.14 or later.
PYTHON ?= python3
SHELL := bash
# For a second Python, name another folder, as in: make test PYTHON=python3.15 VENV=.venv/3.15
VENV := .venv
BIN := $(VENV)/bin
export PATH := $(abspath $(BIN)):$(PATH)
# Tests and the demo start hundreds of processes, which should not each compile the package again.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: python-version demo paper report test test-long lint bench bench-training site gallery clean

demo: $(VENV)/runtime  ## the embedded demo, from videos to results/demo_table.csv and pictures
	@mkdir -p logs && echo "Running the demo. Its full log is logs/demo.log."
	@set -o pipefail; snakemake --cores 2 demo --config preset=cpu 2>&1 | tee logs/demo.log | while read -r line; do \
		case $$line in *" steps ("*") done") printf '\r%s' "$$line";; esac; done || \
		{ echo; tail -n 30 logs/demo.log; exit 1; }
	@echo; echo; cat results/demo_table.md; echo
	@echo "The rows score three synthetic clips. proposals is the bundled network; lrtl was trained on the clips without labels."
	@echo "For lrtl: $$(grep '^The mean J' results/diagnosis/demo/lrtl/seed0.md)"
	@echo "The table is results/demo_table.csv. Overlays and contact sheets are in results/pictures/demo/."

report: demo  ## the demo's tables, pictures and videos in one file, report.html
	snakemake demo --report report.html --config preset=cpu

# CUDA=cu126 or CUDA=cu132 chooses the build of torch, for a login node that has no GPU to ask.
# Other software sets CUDA in the environment to a folder; such a value is ignored.
BUILD = $(if $(filter environment,$(origin CUDA)),$(filter cpu cu1% rocm%,$(CUDA)),$(CUDA))
paper: | $(BIN)/pip python-version  ## everything that the papers' setting needs: torch for this GPU, CoTracker, the preflight check
	@python -m lrtl.machine.gpu $(BUILD) > $(VENV)/install-torch.sh
	@$(MAKE) --no-print-directory --silent $(BIN)/uv
	@echo "Installing $$(grep -o "torch==[^']*" $(VENV)/install-torch.sh | head -n 1). The log is $(LOG)."
	@(pip() { $(PIP) "$$@"; }; set -x; . $(VENV)/install-torch.sh) $(LOGGED)
	@$(MAKE) --no-print-directory $(VENV)/runtime
	@echo "Installing CoTracker. Its code and weights are under CC BY-NC 4.0: they are not for commercial use."
	@$(PIP) install '$(shell grep -o 'git+.*' envs/cotracker.yaml)' $(LOGGED)
	lrtl plan results/davis_table.csv

# A test that hangs ends its worker, and a new worker would start the same test again.
# Some tests call make, which must not inherit this call's variables.
PYTEST = MAKEFLAGS= pytest --dist loadfile --no-loadscope-reorder --max-worker-restart 0
test: $(VENV)/installed  ## unit tests, which download nothing; tests/tiers.py assigns the tiers
	$(PYTEST) --numprocesses 2 -m "not long"

# TIER=integration, TIER=faults or TIER=slurm selects a part, and so does TESTS with files or tests.
# The Slurm tests mostly wait.
test-long: $(VENV)/installed  ## all other tests: the workflow, training, real data, injected faults, Slurm
	$(PYTEST) --numprocesses 3 -m $(if $(filter command line,$(origin TIER)),$(TIER),long) \
		$(if $(filter command line,$(origin TESTS)),$(TESTS))

lint: $(VENV)/installed node_modules/.package-lock.json  ## style of Python, Snakemake and JavaScript files, types, imports
	ruff check .
	ruff format --check .
	ty check lrtl
	lint-imports --no-cache
	snakefmt --check Snakefile workflow
	snakemake --lint
	mkdir -p build && python -c "from lrtl.clips.page import script; print(script(), end='')" > build/viewer.js
	node_modules/.bin/biome ci --error-on-warnings
	mkdocs build --strict

node_modules/.package-lock.json: package.json package-lock.json
	@command -v npm >/dev/null || { echo "make lint needs Node.js 26, for Biome. lrtl itself does not." >&2; exit 1; }
	npm ci --no-audit --no-fund

bench: $(VENV)/installed  ## speed and error figures into results/benchmarks.csv
	python -m bench

bench-training: $(VENV)/installed  ## train in full, and check the scores; for a new record and before a release
	$(PYTEST) --numprocesses 2 -m full_training -rA --show-capture=stdout

site: $(VENV)/installed  ## the documentation as a site, in site/
	mkdocs build --strict

SPRITES = results/pictures/sprites/gap_proposals/seed0/sprites01.png
gallery: $(VENV)/installed  ## the pictures of the README and the manual
	snakemake --cores 2 $(SPRITES) --config preset=cpu
	python -c "import PIL.Image; PIL.Image.open('$(SPRITES)').convert('RGB').save('docs/gallery/sprites01.jpg')"
	python -m bench.footage gallery docs/gallery
	rm -rf results/tutorial && python -m bench.tutorial results/tutorial docs/gallery
	rm -rf results/readme && lrtl init results/readme && mkdir results/readme/videos
	cp lrtl/datasets/data/box.mp4 results/readme/videos
	cd results/readme && snakemake --cores 2 results/objects/mine/lrtl_rescaled/seed0/box \
		results/tracks/mine/box/long_dis.zarr --config preset=laptop 'datasets={mine: {folder: videos}}'
	python -m bench.readme results/readme docs/gallery/readme.webp
	lrtl track lrtl/datasets/data/box.mp4 -o results/readme_tracks
	python -c "import av, numpy, PIL.Image; shown = [f.to_ndarray(format='rgb24') for f in av.open('results/readme_tracks/box_tracks.mp4').decode()]; \
		PIL.Image.fromarray(numpy.hstack([shown[0], shown[len(shown) // 2], shown[-1]])).save('docs/gallery/tracks.jpg')"

LOG = $(VENV)/install.log
LOGGED = >> $(LOG) 2>&1 || { tail -n 20 $(LOG); echo "The installation has failed. See $(LOG)."; exit 1; } >&2
# uv, with pip's indexes and certificates
PIP = $(BIN)/python envs/uv_pip.py
INSTALL = $(PIP) install --constraint envs/constraints.txt

# The constraints pin every package. A build of torch that is installed already is kept.
$(VENV)/runtime: pyproject.toml envs/constraints.txt | $(BIN)/uv python-version
	@echo "Installing lrtl for $$(python --version) into $(VENV), which takes a minute or two. The log is $(LOG)."
	@$(INSTALL) --editable '.[backbones]' $(LOGGED)
	@touch $@

$(VENV)/installed: $(VENV)/runtime
	@echo "Installing the test tools into $(VENV). The log is $(LOG)."
	@$(INSTALL) --editable '.[dev]' $(LOGGED)
	@touch $@

# In this folder, pyenv runs only the version in .python-version, which a user may not have.
PRINT_PYTHON = $(PYTHON) -c 'import sys; print(sys.executable) if sys.version_info >= (3, 14) else sys.exit(1)'
FIND_PYTHON = { $(PRINT_PYTHON) || (cd / && $(PRINT_PYTHON)); } 2>/dev/null
MINOR_VERSION = -c 'import sys; print(*sys.version_info[:2], sep=".")'

$(BIN)/pip: | python-version
	@mkdir -p $(VENV)  # venv fails if a second call makes this folder at the same moment
	@"$$($(FIND_PYTHON))" -m venv $(VENV)

$(BIN)/uv: | $(BIN)/pip python-version
	@$(BIN)/pip install --constraint envs/constraints.txt uv $(LOGGED)

python-version:
	@python=$$($(FIND_PYTHON)) || \
		{ echo "lrtl needs Python 3.14 or later, and $(PYTHON) is not. Name one, as in: make PYTHON=python3.15 $(MAKECMDGOALS)" >&2; exit 1; }; \
	[ ! -e $(BIN)/python ] || [ "$$($(BIN)/python $(MINOR_VERSION))" = "$$("$$python" $(MINOR_VERSION))" ] || \
		{ echo "$(VENV) has another version of Python than $(PYTHON). Delete that folder, or name another one with VENV=." >&2; exit 1; }

clean:  ## remove the environment and every product, not what was downloaded
	rm -rf $(VENV) node_modules results logs benchmarks report.html .snakemake
