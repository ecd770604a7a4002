# Targets for development. Each kube-ha command is also a target, which forwards to the command line.

# sudo replaces PATH, so also look where uv and pyenv install the user's Python.
PYTHONS := $(shell command -v python3.15) $(wildcard $(addprefix ~$(SUDO_USER)/,.local/bin/python3.15 .pyenv/versions/3.15*/bin/python3))
PYTHON  ?= $(firstword $(PYTHONS) python3)
VENV    := .venv
PY      := $(VENV)/bin/python
# Stamps are named for the checksum of their inputs, so a step runs again only when these change.
# bin/kube-ha computes the same names.
stamp    = $(VENV)/.$(1)-$(shell cat $(2) | cksum | cut -d ' ' -f 1)
INPUTS  := requirements.lock $(wildcard kube_ha/compat/old_names.py)
SYNCED  := $(call stamp,synced,$(INPUTS))
DEVELOP := $(call stamp,develop,$(INPUTS) requirements-dev.lock)
# Runs a third-party module so that Ctrl-C prints no traceback.
SILENT  := $(PY) -c 'import runpy, signal, sys; signal.signal(signal.SIGINT, signal.SIG_DFL); del sys.argv[0]; runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)'
WITH    := eval "$$($(PY) -m kube_ha.cli.toolchain env)" &&
ROOT    := $(filter 0,$(shell id -u))

COMMANDS := check preview up status verify logs upgrade patch drift cis down \
	kubeconfig connect worker balancer add-ons monitor monitoring \
	snapshot snapshots verify-snapshot fetch-snapshot restore recover changes undelete \
	rotate-cas rotate-keys recovery-keys adopt-keys \
	machines console kill cut heal purge \
	faults drill drill-reference drill-controls bench emulate acceptance-test \
	env tools cloud-tools archive outdated \
	prove rotate-authorities rehearse

# Container images often turn off the bytecode cache. Without it, importing a cloud SDK takes seconds each time.
unexport PYTHONDONTWRITEBYTECODE

# Under sudo, nothing in the clone may end up belonging to root: the user goes on working in it without sudo.
ifneq ($(and $(ROOT),$(SUDO_UID)),)
export PYTHONPYCACHEPREFIX ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/kube-ha/pycache
export UV_LINK_MODE := copy
HAND_OVER := trap 'chown -hR --reference=. $(VENV) 2>/dev/null' EXIT;
endif

# An environment without a working Python or pip is recreated, regardless of its stamps.
ifeq ($(shell $(VENV)/bin/python -B -c 'import pip; print(1)' 2>/dev/null),)
.PHONY: $(SYNCED) $(DEVELOP)
endif

# By default uv trusts only its bundled CAs. The CA of a corporate proxy is in the system's store.
export UV_SYSTEM_CERTS ?= true

.DEFAULT_GOAL := help
.PHONY: help environment dev-environment docs pins $(COMMANDS) test test-unit test-integration test-e2e test-long test-fast test-machines machines-alone campaign lint format

help: ## show this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  make %-20s%s\n", $$1, $$2}' $(MAKEFILE_LIST)
	@printf '\nTo work with clusters, run bin/kube-ha --help. Its commands are also targets, as in make up STACK=prod-aws:\n\n'
	@echo $(COMMANDS) | fold -s -w 100 | sed 's/^/  /'

environment: $(SYNCED) ## create .venv for bin/kube-ha
dev-environment: $(DEVELOP) ## also install the libraries of the tests

# make passes its command-line variables in the environment. KUBE_HA_TYPED lists their names.
$(COMMANDS): export KUBE_HA_TYPED := $(foreach name,$(.VARIABLES),$(if $(findstring command,$(origin $(name))),$(name)))
$(COMMANDS): $(SYNCED)
	@$(PY) -m kube_ha --make $@

bench emulate rehearse $(if $(REHEARSAL)$(EMULATED),env): $(DEVELOP)

# The four tiers of tests are the folders of tests/ (docs/development.md). No test runs twice.
PYTEST  := $(PY) -m pytest $(if $(CI),--durations=15 --durations-min=5) $(PYTEST_ARGS)
INSTALL := $(PY) -m kube_ha.cli.toolchain tools --quiet
LONG    := $(notdir $(patsubst %/__init__.py,%,$(wildcard tests/long/*/__init__.py)))
GROUP   ?= $(LONG)
# `resizing` is a released name.
FOLDERS := $(patsubst resizing,membership,$(GROUP))
# Programs that only tests run.
TEST_TOOLS := aws-cloud-controller-manager docker-registry nginx promtool pulumi-language-yaml

# A CI service sets CI=true in the environment. Typed as `make test CI=true`, it adds the next two tiers.
test: lint ## linter, type checker and unit tests; needs no root and no tools
	@$(MAKE) --no-print-directory test-unit
	@$(if $(and $(CI),$(findstring command,$(origin CI))),$(MAKE) --no-print-directory --jobs=1 test-integration test-e2e)

test-unit: $(DEVELOP) ## the unit tests alone
	@$(PYTEST) --numprocesses auto tests/unit

# One worker runs a whole file, so that a fixture of a module is set up once and its tests run in order.
test-integration: $(DEVELOP) ## the real engine, etcd and API servers, and emulated clouds
	@$(INSTALL) $(if $(ROOT),,pulumi kubectl)
	@$(if $(ROOT),$(INSTALL) $(TEST_TOOLS) && $(PY) -m kube_ha.cli.toolchain ready local)
	@$(WITH) $(PYTEST) --numprocesses auto --dist loadfile --no-loadscope-reorder tests/integration

test-e2e: $(DEVELOP) ## faults on a local production stack, and a cluster on one test server (root)
	@$(PY) -m kube_ha.cli.toolchain ready local
	@$(WITH) $(PYTEST) tests/e2e

test-long: $(DEVELOP) ## long tests; GROUP="failover upgrade" selects folders of tests/long (root)
	@$(if $(filter-out $(LONG),$(FOLDERS)),$(error GROUP=$(filter-out $(LONG),$(FOLDERS)): no such group; accepted: $(LONG)))
	@$(PY) -m kube_ha.cli.toolchain ready local && $(INSTALL) && $(INSTALL) $(TEST_TOOLS)
	@$(WITH) failed=; for group in $(FOLDERS); do $(PYTEST) tests/long/$$group || failed="$$failed $$group"; done; \
		test -z "$$failed" || { echo "failed groups:$$failed" >&2; exit 1; }

# Released names.
test-fast: test-unit
	@$(MAKE) --no-print-directory test-integration

test-machines:
ifeq ($(ROOT),0)
	@$(MAKE) --no-print-directory --jobs=1 test-e2e test-long GROUP='provider development applications aws failover production critical membership recovery keys monitoring'
else
	@echo 'test-machines: skipped, it needs root'
endif

machines-alone: test-machines
machines-of/%: test-machines ;
campaign: test-long

ON_MACHINES := kube_ha/node kube_ha/hosts/receiver.py kube_ha/drills/tenants/greedy_program.py
lint: $(DEVELOP) ## ruff, import-linter and mypy
	@$(PY) -m ruff check .
	@$(PY) -m ruff format --check .
	@report=$$($(VENV)/bin/lint-imports --no-logo 2>&1) || { echo "$$report" >&2; exit 1; }
	@echo 'types …' >&2 && $(PY) -m mypy --num-workers auto .
	@echo "types with the machines' Python …" >&2 && $(PY) -m mypy --num-workers auto --python-version 3.11 $(ON_MACHINES)

pins: $(DEVELOP) ## move the defaults to the newest patches. For options, see make pins ARGS=--help
	@$(PY) -m kube_ha.offline.pins $(ARGS)

docs: $(DEVELOP) ## regenerate the reference pages
	@$(PY) -m kube_ha.reference.components
	@$(PY) -m kube_ha.reference.commands > docs/commands.md
	@$(PY) -m kube_ha.reference.settings > docs/settings-reference.md
	@$(PY) -m kube_ha.reference.identities > docs/identities.md
	@$(PY) -m kube_ha.reference.permissions > docs/permissions.md
	@$(PY) -m kube_ha.reference.policies > docs/policies.md
	@$(PY) -m kube_ha.reference.availability_documentation > docs/levers.md

format: $(DEVELOP) ## format the code and apply safe lint fixes
	@$(PY) -m ruff check --fix .
	@$(PY) -m ruff format .

# `make up` checks the host before the first download. Later runs leave that to the command itself.
# If Python is too old for the check, the next line reports that.
$(SYNCED):
	@$(if $(filter up,$(MAKECMDGOALS))$(CHECK_HOST),if $(PYTHON) -c 'import kube_ha' 2>/dev/null; then $(PYTHON) -m kube_ha.local.workstation_check; fi)
	@$(HAND_OVER) $(PYTHON) -I kube_ha/toolchain/python_environment.py $(VENV)
	@$(HAND_OVER) $(SILENT) pip install --quiet --disable-pip-version-check --require-hashes -r kube_ha/toolchain/uv.txt
	@$(HAND_OVER) echo 'Python environment …' >&2 && $(SILENT) uv pip sync --quiet --require-hashes --python $(PY) requirements.lock
	@$(HAND_OVER) site=$$($(PY) -c 'import site; print(site.getsitepackages()[0])') && cp kube_ha/compat/old_names.py "$$site/kube_ha_old_names.py" && \
		echo 'import kube_ha_old_names as old; old.install(old.RELEASE_0_1)' > "$$site/kube-ha-former.pth"
	@$(HAND_OVER) rm -f $(VENV)/.synced-* $(VENV)/.develop-* && touch $@

$(DEVELOP): | $(SYNCED)
	@$(HAND_OVER) echo 'Python environment of the tests …' >&2 && \
		$(SILENT) uv pip install --quiet --require-hashes --python $(PY) -r requirements-dev.lock && touch $@
