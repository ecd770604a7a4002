# Thin on purpose: what a stack is told, `python -m kube_ha` tells it, from the table in kube_ha/commands.py.

PYTHON  ?= python3
VENV    := .venv
PY      := $(VENV)/bin/python
# Stamps are named for what a lock contains: instant the second time, done again when it changes.
stamp    = $(VENV)/.$(1)-$(shell cksum $(2) | cut -d ' ' -f 1)
SYNCED  := $(call stamp,synced,requirements.lock)
DEVELOP := $(call stamp,develop,requirements-dev.lock)
# A module that says nothing when it is interrupted: those of others end in a traceback.
SILENT  := $(PY) -c 'import runpy, signal, sys; signal.signal(signal.SIGINT, signal.SIG_DFL); del sys.argv[0]; runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)'
WITH    := eval "$$($(PY) -m kube_ha.toolchain env)" &&
ROOT    := $(filter 0,$(shell id -u))

COMMANDS := up preview upgrade check drift cis down \
	kubeconfig connect worker balancer add-ons \
	monitor monitoring \
	snapshot snapshots prove fetch-snapshot restore changes undelete \
	rotate-authorities rotate-keys recovery-keys adopt-keys \
	machines console kill cut heal \
	drill drill-reference drill-controls bench rehearse \
	tools cloud-tools outdated env

# Python keeps what it compiled, also where a container's image says otherwise: a cloud's SDK takes it seconds each time.
unexport PYTHONDONTWRITEBYTECODE

# Under sudo, nothing in the clone may end up belonging to root: the user goes on working in it without sudo.
ifneq ($(and $(ROOT),$(SUDO_UID)),)
export PYTHONPYCACHEPREFIX ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/kube-ha/pycache
export UV_LINK_MODE := copy
HAND_OVER := trap 'chown -hR --reference=. $(VENV) 2>/dev/null' EXIT;
endif

# An environment without a working Python or pip is made again, whatever its stamps say.
ifeq ($(shell $(VENV)/bin/python -B -c 'import pip; print(1)' 2>/dev/null),)
.PHONY: $(SYNCED) $(DEVELOP)
endif

# uv trusts only the CAs that it brings: that of a company's proxy is in the system's store.
export UV_SYSTEM_CERTS ?= true

.DEFAULT_GOAL := help
.PHONY: help $(COMMANDS) test test-fast test-machines campaign lint format

help: ## this list
	@$(PYTHON) -m kube_ha --make help
	@awk -F ':.*## ' 'BEGIN {print "\ndevelopment"} /^[a-z-]+:.*## / {printf "  make %-20s%s\n", $$1, $$2}' $(MAKEFILE_LIST)
	@echo; echo 'STACK=local unless you say another: $(patsubst stacks/Pulumi.%.yaml,%,$(wildcard stacks/Pulumi.*.yaml))'

# What its user gives reaches it through the environment, where make puts the variables that are typed.
$(COMMANDS): export KUBE_HA_TYPED := $(foreach name,$(.VARIABLES),$(if $(findstring command,$(origin $(name))),$(name)))
$(COMMANDS): $(SYNCED)
	@$(PY) -m kube_ha --make $@

bench rehearse $(if $(REHEARSAL),env): $(DEVELOP)

# CI runs the part that boots machines, what is slow, and what takes AWS's controller manager as well; a developer has an
# answer in minutes, and asks for the rest with test-machines and test-fast CI=true.
test: lint test-fast $(if $(CI),test-machines) ## lint, types, and the tests; with CI=true also what is slow, and the machines

SLOWEST = $(if $(CI),--durations=25 --durations-min=10)

# Members of real etcd clusters compete for processors there: what fails is run once more, alone, and stays in the output.
FAST = 'not machines and not campaign$(if $(CI),, and not slow)'

test-fast: $(DEVELOP)
	@$(PY) -m kube_ha.toolchain tools --quiet $(if $(ROOT),,pulumi kubectl)
	@$(if $(and $(CI),$(ROOT)),$(PY) -m kube_ha.toolchain tools --quiet aws-cloud-controller-manager docker-registry nginx promtool pulumi-language-yaml)
	@$(WITH) $(PY) -m pytest --numprocesses auto --dist worksteal $(SLOWEST) -m $(FAST) || \
		$(PY) -m pytest --last-failed --last-failed-no-failures none -m $(FAST)

# Failed tests run once more, alone.
define machines
	@$(WITH) $(PY) -m pytest --override-ini cache_dir=.pytest_cache/$@ $(SLOWEST) -m 'machines and not campaign' $(1) || \
		env -u KUBE_HA_TESTS_UNTIL $(PY) -m pytest --override-ini cache_dir=.pytest_cache/$@ \
		--last-failed --last-failed-no-failures none -m 'machines and not campaign' $(1)
endef

# With one control plane node they mostly wait, and have no failover that others would slow down.
BESIDE = tests/rehearsal/test_booted.py tests/machines/development

test-machines: $(DEVELOP) ## the tests that boot machines (root)
ifeq ($(ROOT),0)
	@$(MAKE) --no-print-directory tools
	@$(MAKE) --no-print-directory --jobs=2 --keep-going $(BESIDE:%=machines-of/%); beside=$$?; \
		$(MAKE) --no-print-directory machines-alone && exit $$beside
else
	@echo 'test-machines: skipped, it needs root'
endif

machines-of/%: $(DEVELOP)
	$(call machines,$*)

machines-alone: $(DEVELOP)
	$(call machines,$(BESIDE:%=--ignore=%))

campaign: $(DEVELOP) ## what takes long, or is not seen to hold on machines yet, apart from CI (root)
	@$(PY) -m kube_ha.toolchain ready local
	@$(WITH) $(PY) -m pytest -m campaign

lint: $(DEVELOP) ## ruff and mypy
	@$(PY) -m ruff check .
	@$(PY) -m ruff format --check .
	@echo 'types …' >&2 && $(PY) -m mypy .

format: $(DEVELOP) ## let ruff rewrite what it can
	@$(PY) -m ruff check --fix .
	@$(PY) -m ruff format .

# `make up` checks the host before the first download. Later runs leave that to the command itself.
# A Python without tomllib is too old, which the next line reports.
$(SYNCED):
	@$(if $(filter up,$(MAKECMDGOALS)),if $(PYTHON) -c 'import tomllib' 2>/dev/null; then $(PYTHON) -m kube_ha.local.host_check; fi)
	@$(HAND_OVER) $(PYTHON) -I kube_ha/toolchain/python_environment.py $(VENV)
	@$(HAND_OVER) $(SILENT) pip install --quiet --disable-pip-version-check --require-hashes -r kube_ha/toolchain/uv.txt
	@$(HAND_OVER) echo 'Python environment …' >&2 && $(SILENT) uv pip sync --quiet --require-hashes --python $(PY) requirements.lock
	@$(PY) -c 'import os, site; open(site.getsitepackages()[0] + "/kube-ha-former.pth", "w").write(os.getcwd() + "/former\n")'
	@$(HAND_OVER) rm -f $(VENV)/.synced-* $(VENV)/.develop-* && touch $@

$(DEVELOP): | $(SYNCED)
	@$(HAND_OVER) echo 'Python environment of the tests …' >&2 && \
		$(SILENT) uv pip install --quiet --require-hashes --python $(PY) -r requirements-dev.lock && touch $@
