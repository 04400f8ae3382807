# Run, test and check the gate. Every target first installs what is missing, and all share one
# profile directory.

SHELL := /bin/bash
.DEFAULT_GOAL := help
.PHONY: help run demo test test-agents test-browser lint tidy clippy alerts tools

# Where cargo puts its output; follows CARGO_TARGET_DIR when that is set.
TARGET := $(or $(CARGO_TARGET_DIR),target)
# Extra words for cargo; the checks pass --locked.
CARGO_FLAGS ?=
BUILD := --release --workspace $(CARGO_FLAGS)
STAGE := scripts/stage

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "make %-14s %s\n", $$1, $$2 }' Makefile

run: tools ## start a gate on this machine with the example policies; DEV='--secret …' adds to it
	@$(STAGE) build cargo build $(BUILD)
	$(TARGET)/release/qgate dev --policies examples/policies --data .qgate/dev $(DEV)

demo: tools ## replay three incidents on a real gate with real targets, and check each number
	@$(STAGE) build cargo build $(BUILD)
	$(TARGET)/release/qgate demo

# Most tests spend their time waiting for disks and timers, so two programs or suites run at once.
export TEST_JOBS ?= 2
# The Rust tests record their HTTP answers here, and the contract tests validate them.
ANSWERS := $(abspath $(TARGET))/answers.jsonl

test: lint alerts docs ## check the form, then run every test
	@$(STAGE) build-tests cargo quick $(CARGO_FLAGS) --no-run
	@$(STAGE) build-released scripts/build-commit a23f655
	@$(STAGE) doc-tests cargo quick $(CARGO_FLAGS) --doc --quiet
	@cargo quick $(CARGO_FLAGS) --no-run --quiet --message-format json >$(TARGET)/tests.jsonl
	@$(STAGE) crash-tests cargo quick $(CARGO_FLAGS) --features store/crash-points --test crash
	@# Nothing below may run cargo: from here on, .ci/run holds cargo's lock in the background.
	@rm -f $(ANSWERS)
	@QGATE_ANSWERS=$(ANSWERS) $(STAGE) tests scripts/run-tests $(TARGET)/tests.jsonl
	@echo 'running the agent and browser suites; each prints its output when it ends'
	@$(MAKE) --no-print-directory --jobs=$(TEST_JOBS) --output-sync=line test-agents test-browser \
		QGATE_BIN=$(abspath $(TARGET))/release/qgate QGATE_ANSWERS=$(ANSWERS)
	@QGATE_BIN=$(TARGET)/release/qgate $(STAGE) schemas scripts/test-schemas

test-agents: export QGATE_BIN ?= $(abspath $(TARGET))/release/qgate
test-agents: ## check and test both SDKs, their adapters, the examples, traces and `qgate mcp` with the gate that is built
	@node -e 'process.exit(parseInt(process.versions.node) < 20 ? 1 : 0)' || \
		{ echo 'these tests need Node.js 20 or later, with npm: install it, then run this again' >&2; exit 1; }
	@$(STAGE) contract scripts/test-contract
	@$(STAGE) audit scripts/test-audit
	@$(STAGE) traces scripts/test-traces
	@$(STAGE) python-sdk scripts/test-sdk
	@$(STAGE) adapters scripts/test-adapters
	@$(STAGE) typescript scripts/test-typescript
	@$(STAGE) examples scripts/test-examples
	@$(STAGE) mcp scripts/test-mcp

test-browser: export QGATE_BIN ?= $(abspath $(TARGET))/release/qgate
test-browser: tools ## lint the review page, and test it in Chromium with the gate that is built; QGATE_SHOTS=DIR keeps screenshots
	@$(STAGE) browser scripts/test-browser

alerts: tools ## check alert rules, their tests and the dashboard with promtool
	@$(STAGE) alerts scripts/check-alerts

lint: tidy clippy ## check the repository's structure, formatting and clippy

tidy: tools
	@$(STAGE) tidy cargo test --release $(CARGO_FLAGS) --package tidy --quiet
	@$(STAGE) format cargo fmt --all --check

clippy: tools
	@$(STAGE) clippy cargo clippy $(BUILD) --all-targets -- -D warnings

.PHONY: docs docs-images
DOCS_PYTHON = "$$(scripts/python-env docs/site/docs.txt)/bin/python" -B
docs: ## build the manual as a searchable site, and check its links and navigation; needs only Python
	@$(STAGE) docs $(DOCS_PYTHON) -m mkdocs build --site-dir $(abspath $(TARGET))/docs
	@echo 'to read it, run: python3 -m http.server --bind 127.0.0.1 --directory $(TARGET)/docs'

docs-images: export QGATE_BIN ?= $(abspath $(TARGET))/release/qgate
docs-images: ## renew the manual's screenshots from a browser test, with the gate that is built
	@$(STAGE) docs-images $(DOCS_PYTHON) docs/site/screenshots.py

.PHONY: dist bench bench-cluster bench-growth bench-audit bench-review bench-rules bench-failover bench-regions fuzz
dist: tools ## build the release binary, optimised by a profile: slower to build, faster to run; PGO=0 builds in half the time
	@scripts/dist $(TARGET) $(CARGO_FLAGS)
	@echo 'built $(TARGET)/dist/qgate and qgate-verify'

.PHONY: package test-packages
package: dist ## make the Debian package, the tarball, the container image and the wheel
	@$(STAGE) install-tools scripts/install-tools package
	@$(STAGE) package scripts/package $(TARGET)/dist $(TARGET)/packages

PROGRAMS ?= $(TARGET)/release
test-packages: ## pack the programs that are built, and run each package on a clean system (as root); PROGRAMS=target/dist takes others
	@$(STAGE) install-tools scripts/install-tools test-packages
	@$(STAGE) packages scripts/test-packages $(PROGRAMS)

bench: dist ## compare the release binary with its disk and PostgreSQL; BENCH='--seconds 5' changes a run
	@$(STAGE) judgement cargo bench --workspace $(CARGO_FLAGS) --bench judgement
	@$(STAGE) apply cargo bench --workspace $(CARGO_FLAGS) --bench apply
	@$(STAGE) bench cargo bench --workspace $(CARGO_FLAGS) --bench one_node -- \
		--gate $(abspath $(TARGET))/dist/qgate $(BENCH)

bench-cluster: dist ## compare three nodes with three members of etcd; BENCH='--rounds 1' changes a run
	@$(STAGE) fetch-etcd benches/fetch-etcd $(TARGET)/etcd
	@$(STAGE) bench-cluster cargo bench --workspace $(CARGO_FLAGS) --bench three_nodes -- \
		--gate $(abspath $(TARGET))/dist/qgate --etcd $(abspath $(TARGET))/etcd/etcd $(BENCH)

.PHONY: bench-cost
bench-cost: dist ## compare the processor time of an intent with that of the older binary in BEFORE
	@$(STAGE) bench-cost cargo bench --workspace $(CARGO_FLAGS) --bench three_nodes -- \
		--gate $(abspath $(TARGET))/dist/qgate --before $(abspath $(BEFORE)) --rounds 5 $(BENCH)

.PHONY: bench-memory
bench-memory: dist ## measure how far one request raises a node's peak memory; BENCH='--only csv' changes a run
	@$(STAGE) bench-memory python3 benches/memory.py --gate $(abspath $(TARGET))/dist/qgate $(BENCH)

.PHONY: bench-guard
bench-guard: dist ## compare an allowed call of a guarded function with one submit; BENCH='--calls 200' changes a run
	@$(STAGE) bench-guard python3 benches/guard.py --gate $(abspath $(TARGET))/dist/qgate $(BENCH)

.PHONY: bench-tracing
bench-tracing: dist ## compare submits with and without tracing; BENCH='--ratio 1' changes a run
	@$(STAGE) bench-tracing python3 benches/tracing.py --gate $(abspath $(TARGET))/dist/qgate $(BENCH)

.PHONY: bench-instructions
bench-instructions: dist ## count instructions and allocations per request with valgrind; BENCH='--loads read' changes a run
	@$(STAGE) bench-instructions python3 benches/instructions.py --gate $(abspath $(TARGET))/dist/qgate $(BENCH)

.PHONY: bench-questions
bench-questions: dist ## time an auditor's questions on 100,000 intents; BENCH='--intents 30000' changes a run
	@$(STAGE) bench-questions python3 benches/questions.py --gate $(abspath $(TARGET))/dist/qgate $(BENCH)

.PHONY: bench-backtest
bench-backtest: dist ## time a backtest of 1,000,000 intents; BENCH='--intents 100000' changes a run
	@$(STAGE) bench-backtest python3 benches/backtest.py --gate $(abspath $(TARGET))/dist/qgate $(BENCH)

.PHONY: bench-fleet
bench-fleet: dist ## compare 1,000 quiet agents alone and next to loud ones; BENCH='--rounds 1' changes a run
	@$(STAGE) bench-fleet cargo bench --workspace $(CARGO_FLAGS) --bench fleet -- \
		--gate $(abspath $(TARGET))/dist/qgate $(BENCH)

.PHONY: bench-readers
bench-readers: dist ## compare submits alone and while 20 readers catch up on the audit log; BENCH='--rounds 1' changes a run
	@$(STAGE) bench-readers cargo bench --workspace $(CARGO_FLAGS) --bench readers -- \
		--gate $(abspath $(TARGET))/dist/qgate $(BENCH)

bench-growth: dist ## compare the cost of 1,000,000 stored intents with 10,000; BENCH='--intents …' changes a run
	@$(STAGE) bench-growth cargo bench --workspace $(CARGO_FLAGS) --bench growth -- \
		--gate $(abspath $(TARGET))/dist/qgate $(BENCH)

bench-audit: dist ## search 1,000,000 entries of the audit log; BENCH='--before FILE' measures an older gate's submits too
	@$(STAGE) bench-audit cargo bench --workspace $(CARGO_FLAGS) --bench audit -- \
		--gate $(abspath $(TARGET))/dist/qgate $(BENCH)

bench-review: dist ## time the queue with 10,000 held intents, and a decision on 50
	@$(STAGE) bench-review cargo bench --workspace $(CARGO_FLAGS) --bench review -- \
		--gate $(abspath $(TARGET))/dist/qgate $(BENCH)

bench-rules: dist ## measure what a condition and a budget add to a submit; BENCH='--periods 2' changes a run
	@$(STAGE) bench-rules cargo bench --workspace $(CARGO_FLAGS) --bench rules -- \
		--gate $(abspath $(TARGET))/dist/qgate $(BENCH)

bench-failover: dist ## kill the leader of three 200 times under load; BENCH='--kills 20' changes a run
	@$(STAGE) bench-failover cargo bench --workspace $(CARGO_FLAGS) --bench failover -- \
		--gate $(abspath $(TARGET))/dist/qgate $(BENCH)

bench-regions: dist ## three regions with 40 ms between them (as root): failover and submits; BENCH='--cuts 5' changes a run
	@QGATE_FAULTS=needed $(STAGE) bench-regions cargo bench --workspace $(CARGO_FLAGS) --bench regions -- \
		--gate $(abspath $(TARGET))/dist/qgate $(BENCH)

.PHONY: simulate simulator planted-bugs
# The whole workspace is named, so that dependencies keep the features of other builds and are not
# compiled again.
SIM := --release --workspace --features sim/simulated $(CARGO_FLAGS) \
	--config profile.release.package.api.opt-level=0
SECONDS_OF_SEEDS ?= 180
simulator: tools ## build the simulator, and run its own tests
	@$(STAGE) clippy-simulator cargo clippy $(SIM) --bin qgate-sim --test simulated -- -D warnings
	@$(STAGE) test-simulator cargo test $(SIM) --test simulated
	@# Naming a test keeps the features of dev-dependencies, so that no crate compiles twice.
	@$(STAGE) build-simulator cargo build $(SIM) --bin qgate-sim --test simulated

planted-bugs: simulator
	@$(STAGE) planted-bugs scripts/faults/planted-bugs $(TARGET)/release/qgate-sim

simulate: planted-bugs ## check that simulated clusters reveal each planted bug, and run them for three minutes, from new seeds that are printed; SECONDS_OF_SEEDS=3600 FIRST_SEED=1 changes a run
	@$(STAGE) simulate scripts/simulate $(TARGET)/release/qgate-sim $(SECONDS_OF_SEEDS) $(FIRST_SEED)

.PHONY: moments measured
ROUNDS ?= 25
measured: tools ## measure executing, freezing and previewing on this machine
	@$(STAGE) build cargo test $(BUILD) --test cluster --no-run
	@FREEZES=100 $(STAGE) measured cargo test $(BUILD) --test cluster measured:: -- --include-ignored --nocapture

moments: tools ## kill the leader at twelve moments of its calls, 25 times each; ROUNDS=1 changes it
	@$(STAGE) build cargo test $(BUILD) --test cluster --no-run
	@MOMENTS_ROUNDS=$(ROUNDS) $(STAGE) moments cargo test $(BUILD) --test cluster moments:: -- --nocapture

.PHONY: faults planted-faults
RUNS ?= 1
faults: tools ## inject faults into real nodes (as root, with FUSE), and add the counts to tests/cluster/campaign; RUNS=10 changes it
	@$(STAGE) build cargo test $(BUILD) --test faults --no-run
	@$(STAGE) faults scripts/faults/campaign-cluster $(RUNS) cargo test $(BUILD) --test faults --

planted-faults: tools ## give real nodes each planted bug, and inject faults until it is detected: some 40 minutes
	@$(STAGE) build-bugs cargo build $(BUILD) --features failpoints/enabled --bin qgate
	@cp $(TARGET)/release/qgate $(TARGET)/qgate-bugs
	@$(STAGE) build cargo test $(BUILD) --test faults --test interface --no-run
	@$(STAGE) planted-verify scripts/faults/planted-bugs-verify $(abspath $(TARGET))/qgate-bugs \
		cargo test $(BUILD) --test interface --
	@$(STAGE) planted-faults scripts/faults/planted-bugs-cluster $(abspath $(TARGET))/qgate-bugs \
		cargo test $(BUILD) --test faults --

fuzz: export FUZZ_SEED ?= $(shell date +%s)
fuzz: export FUZZ_ITERATIONS ?= 1000000
fuzz: tools ## mutate inputs for some minutes, from a new seed that is printed
	@$(STAGE) fuzz cargo test $(BUILD) --test fuzz --no-fail-fast -- --nocapture

tools:
	@$(STAGE) install-tools scripts/install-tools
