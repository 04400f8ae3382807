# Run, test and check the gate. Each target first installs and builds what it needs.

SHELL := /bin/bash
.DEFAULT_GOAL := help

# Where cargo puts its output; follows CARGO_TARGET_DIR when that is set.
TARGET := $(or $(CARGO_TARGET_DIR),target)
# Extra words for cargo; the checks pass --locked.
CARGO_FLAGS ?=
# PROFILE=release runs or tests an optimised build.
PROFILE := dev
BUILT := $(abspath $(TARGET))/$(PROFILE:dev=debug)
# Commands select targets rather than packages. With --package, dependencies get other features
# and compile again.
BUILD := --profile $(PROFILE) $(CARGO_FLAGS)
OPTIMISED := --config .cargo/optimised.toml
# The long checks share one build, in which planted bugs can be switched on.
BUILD_LONG := $(BUILD) $(OPTIMISED) --features failpoints/enabled
NEXTEST := cargo nextest run --cargo-profile $(PROFILE) $(CARGO_FLAGS)
STAGE := scripts/stage
WITH_GATE := QGATE_BIN=$(BUILT)/qgate $(STAGE)

# $(call describe,CONDITION) lists the described targets that meet a condition of awk.
describe = awk -F ':.*\#\# ' '/^[a-z-]+:.*\#\# / && $(1) { printf "make %-19s %s\n", $$1, $$2 }' Makefile

.PHONY: help bench-help build run demo
help: ## list the targets
	@$(call describe,(!/^bench/ || /^bench-help/))

bench-help: ## list the benchmarks
	@$(call describe,/^bench/ && !/^bench-help/)

tools-%:
	@scripts/install-tools $*

build: tools-build ## build qgate and qgate-verify
	@$(STAGE) build cargo build $(BUILD) --bin qgate --bin qgate-verify

run: build ## start a gate on this machine with the example policies; DEV='--secret …' adds to it
	$(BUILT)/qgate dev --policies examples/policies --data .qgate/dev $(DEV)

demo: build ## replay four incidents on a real gate with real targets, and check each number
	$(BUILT)/qgate demo

# LONG=1 adds the other process tests and suites, crash points, and repetitions.
LONG ?= $(QGATE_LONG)
override LONG := $(filter-out 0,$(LONG))
export QGATE_LONG := $(LONG)
# The longest come first, so that the others run alongside them.
SUITES := browser sdk adapters typescript $(if $(LONG),mcp proxy audit traces examples schemas) stories
# The suites mostly wait, so they run beside the Rust tests, which count as one job.
TEST_JOBS ?= 3
# The Rust tests record their HTTP answers here, and the contract tests validate them.
ANSWERS := $(abspath $(TARGET))/answers.jsonl
# The tests that would miss heartbeats beside the suites. .config/nextest.toml has the groups.
CLUSTER_TESTS := group(alone) | group(load) | group(three-nodes)
RUST_TESTS = $(NEXTEST) $(if $(LONG),--profile long) $(NEXTEST_FLAGS)
SUBMAKE_FLAGS := --no-print-directory --keep-going --assume-old=build

.PHONY: check test test-rust test-crashes build-tests
.PHONY: computing-tests side-by-side beside-suites light-tests cluster-tests
# `make check` leaves out the tests that start PostgreSQL, and those of large or generated inputs.
SLOWER_TESTS := \
	test(/^effects::(channels|dependencies|previews|restoring|rollbacks|statements|statement_values)::/) \
	| test(/^(shapes|indentation|reference|long_lists|bounds)::/) & package(policy-compiler) \
	| test(/^(archived|archiver|admin::trials|audit::(proofs|search)|statistics::periods)::/) \
	| test(/^intents::(batch_pipeline|dense|pages|removals|simulations)::/) \
	| test(/^(execution::cost|people::races|rules::model)::/)

# None of these programs links RocksDB.
check: tools-test-rust ## test the ledger, policy and the server in memory; run this first after an edit
	@$(STAGE) check $(RUST_TESTS) --test suite --test guarantees --test api --test node \
		--filterset 'not ($(SLOWER_TESTS))'

test: tools-test build build-tests ## test every feature once; LONG=1 adds the other process tests and suites, and crash points
	@$(MAKE) $(SUBMAKE_FLAGS) --jobs=1 computing-tests $(if $(LONG),test-crashes) side-by-side cluster-tests
	@echo 'all tests passed'

# These would make the suites miss their deadlines.
computing-tests:
	@$(STAGE) $@ $(RUST_TESTS) --filterset 'group(computing)'

side-by-side:
	@echo 'the suites run beside the Rust tests; each prints its output when it ends'
	@$(MAKE) $(SUBMAKE_FLAGS) --jobs=$(TEST_JOBS) --output-sync=line beside-suites $(SUITES:%=test-%)

# The output of another make is not held back, so this shows its progress.
beside-suites:
	@$(MAKE) $(SUBMAKE_FLAGS) --output-sync=none light-tests

# The Rust tests that can share the machine, and the contract tests of their answers.
light-tests:
	@rm -f $(ANSWERS)
	@QGATE_ANSWERS=$(ANSWERS) $(STAGE) rust-tests $(RUST_TESTS) --status-level slow \
		--filterset 'not (group(computing) | $(CLUSTER_TESTS))'
	@QGATE_ANSWERS=$(ANSWERS) $(WITH_GATE) contract scripts/run-pytest contract -k 'not test_membership'
	@$(STAGE) doc-tests cargo test $(BUILD) --doc --quiet

cluster-tests:
	@$(STAGE) $@ $(RUST_TESTS) --filterset '$(CLUSTER_TESTS)'
	@$(WITH_GATE) cluster-contract scripts/run-pytest contract -k test_membership

build-tests: tools-test-rust
	@$(STAGE) build-tests cargo test $(BUILD) --tests --no-run

test-rust: build-tests ## run only the Rust tests; NEXTEST_FLAGS adds to cargo-nextest's options
	@$(STAGE) rust-tests $(RUST_TESTS)
	@$(STAGE) doc-tests cargo test $(BUILD) --doc --quiet

# This compiles the ledger and the store again, with crash points.
test-crashes: tools-test-rust
	@$(STAGE) crash-tests $(NEXTEST) --features store/crash-points --test crash

# A suite has its own script, or is a folder of Python tests in tests/.
test-%: tools-agents build
	@$(WITH_GATE) $* $(or $(wildcard scripts/$@),scripts/run-pytest $*)

test-browser: tools-browser

# The three groups run side by side, because the first only computes and the others mostly wait.
RELEASE_CHECKS := release-models release-clusters release-clients
# $(call checks,TARGETS) makes them one at a time, and starts each line of output with the group.
# The group's builds are not repeated, because Cargo would make it wait for those of other groups.
checks = $(MAKE) --no-print-directory --jobs=1 $(addprefix --assume-old=,$^) $(1) 2>&1 | \
	sed --unbuffered 's/^/$(@:release-%=%): /'; exit $${PIPESTATUS[0]}

.PHONY: test-release release-tools $(RELEASE_CHECKS)
test-release: release-tools build ## run the slow checks (as root): the three groups below, clusters under load, and `simulate`
	@$(MAKE) $(SUBMAKE_FLAGS) --jobs $(addprefix --assume-old=,$^) $(RELEASE_CHECKS)
	@# These have deadlines or run for a fixed time, so they get the whole machine.
	@$(STAGE) long-runs $(NEXTEST) --profile release --test cluster --test interface
	@$(MAKE) --no-print-directory --assume-old=simulator simulate
	@echo 'all release checks passed'

$(RELEASE_CHECKS): release-tools
release-tools:
	@scripts/install-tools test test-packages faults proxy-clients

# These only compute, so they take the processor time that the other groups leave.
release-models: build-long simulator ## check planted bugs in the simulator, random histories and fuzzed inputs
	@nice -n 19 $(call checks,guarantees planted-bugs fuzz)

release-clusters: build build-tests build-long build-previous ## check the packages and upgrades from the previous release, and inject faults and planted bugs into real nodes (as root)
	@$(call checks,test-upgrades test-packages moments undos faults planted-faults)

release-clients: build ## run the SDK tests of the previous release, all frameworks and clients, real coding agents, an MCP gateway, and new stories
	@$(call checks,test-released-sdks test-frameworks test-proxy-clients test-coding-agents test-gateway stories)

.PHONY: stories test-frameworks test-proxy-clients
STORIES ?= 100
stories: FIRST_SEED ?= $(shell date +%s)
stories: tools-agents build ## play 100 stories through each entrance, from new seeds that are printed; STORIES=1000 FIRST_SEED=1 changes a run
	@$(WITH_GATE) stories scripts/test-stories \
		--stories $(STORIES) --seed $(FIRST_SEED)

test-proxy-clients: tools-proxy-clients build ## test the HTTP proxy with all eight clients
	@$(WITH_GATE) proxy-clients scripts/run-pytest proxy --all-clients

test-frameworks: tools-agents build ## test every agent framework (pinned, oldest and newest), the oldest Python, and MCP conformance
	@$(WITH_GATE) adapters scripts/test-adapters --all
	@$(WITH_GATE) typescript-adapters scripts/test-typescript --adapters
	@$(WITH_GATE) oldest-python scripts/test-sdk --oldest
	@$(WITH_GATE) conformance scripts/run-pytest mcp --conformance test_conformance.py
	@$(WITH_GATE) frameworks scripts/$@

.PHONY: build-previous test-upgrades
build-previous: tools-build
	@$(STAGE) build-previous scripts/build-commit 48072b32

test-upgrades: tools-test-rust tools-agents build build-previous ## build the previous release, and upgrade its clusters under load
	@$(STAGE) upgrades $(NEXTEST) --profile release --run-ignored all --test upgrade
	@$(WITH_GATE) upgrade-mcp scripts/run-pytest mcp --released -k 'released or upgrade'

.PHONY: lint tidy clippy rustdoc lint-python lint-javascript lint-shell alerts
lint: tidy clippy rustdoc lint-python lint-javascript lint-shell alerts docs ## run all linters and type checkers

tidy: ## check the repository's structure and the formatting of Rust
	@# This package has no dependencies, so it can be built alone.
	@$(STAGE) tidy cargo test $(BUILD) --package tidy --lib --quiet
	@$(STAGE) format cargo fmt --all --check

# Cargo locks a target directory, and the tests must be able to build while clippy runs.
CLIPPY := cargo clippy $(CARGO_FLAGS) --target-dir $(TARGET)/clippy

clippy: tools-build
	@$(STAGE) clippy $(CLIPPY) --all-targets -- -D warnings
	@$(STAGE) clippy-client $(CLIPPY) --bin qgate --no-default-features -- -D warnings
	@$(STAGE) clippy-simulator $(CLIPPY) $(SIMULATOR) --bin qgate-sim -- -D warnings

# With --examples, dependencies get the features that they have in clippy's --all-targets, so
# Cargo reuses what it checked there.
rustdoc: tools-build
	@RUSTDOCFLAGS='-D warnings' $(STAGE) rustdoc cargo doc $(CARGO_FLAGS) --keep-going \
		--target-dir $(TARGET)/clippy --no-deps --workspace --lib --bins --examples

lint-python: tools-python
	@$(STAGE) lint-python scripts/lint-python

lint-javascript: tools-node
	@$(STAGE) lint-typescript scripts/test-typescript --lint
	@$(STAGE) lint-page scripts/test-browser --lint

lint-shell: tools-shellcheck
	@$(STAGE) lint-shell scripts/lint-shell

alerts: tools-alerts ## check alert rules, their tests and the dashboard with promtool
	@$(STAGE) alerts scripts/check-alerts

.PHONY: docs docs-images
DOCS_PYTHON = "$$(scripts/python-env docs/site/docs.txt)/bin/python" -B
docs: build tools-python ## build the manual as a searchable site, with the HTTP and command-line references, and check its links
	@QGATE_BIN=$(BUILT)/qgate PYTHONPATH=sdk/python/src \
		$(STAGE) docs $(DOCS_PYTHON) -m mkdocs build --site-dir $(abspath $(TARGET))/docs
	@echo 'to read it, run: python3 -m http.server --bind 127.0.0.1 --directory $(TARGET)/docs'

docs-images: build tools-python tools-browser ## renew the manual's screenshots from a browser test
	@$(WITH_GATE) docs-images $(DOCS_PYTHON) docs/site/screenshots.py

.PHONY: dist bench bench-cluster fuzz
dist: tools-build ## build the release binary, optimised by a profile: slower to build, faster to run; PGO=0 builds once, without a profile
	@scripts/dist $(TARGET) $(CARGO_FLAGS)
	@echo 'built $(TARGET)/dist/qgate and qgate-verify'

.PHONY: package test-packages
package: tools-package dist ## make the Debian package, the tarball, the container image and the wheel
	@$(STAGE) package scripts/package $(TARGET)/dist $(TARGET)/packages

test-packages: tools-test-packages $(if $(PROGRAMS),,build) ## pack the programs, and run each package on a clean system (as root); PROGRAMS=target/dist takes others
	@$(STAGE) packages scripts/test-packages $(or $(PROGRAMS),$(BUILT))

# Benchmarks measure the shipped binary, unless PROGRAMS names a directory with another qgate.
BUILD_GATE := $(if $(PROGRAMS),tools-build,dist)
GATE := $(abspath $(or $(PROGRAMS),$(TARGET)/dist))/qgate

bench: tools-postgresql $(BUILD_GATE) ## compare the release binary with its disk and PostgreSQL; BENCH='--seconds 5' changes a run; with PROGRAMS=target/release, no bench target builds dist
	@$(STAGE) judgement cargo bench --workspace $(CARGO_FLAGS) --bench judgement
	@$(STAGE) apply cargo bench --workspace $(CARGO_FLAGS) --bench apply
	@$(STAGE) bench cargo bench --workspace $(CARGO_FLAGS) --bench one_node -- \
		--gate $(GATE) $(BENCH)

bench-cluster: $(BUILD_GATE) ## compare three nodes with three members of etcd; BENCH='--rounds 1' changes a run
	@$(if $(ETCD),,$(STAGE) fetch-etcd benches/fetch-etcd $(TARGET)/etcd)
	@$(STAGE) bench-cluster cargo bench --workspace $(CARGO_FLAGS) --bench three_nodes -- \
		--gate $(GATE) --etcd $(abspath $(or $(ETCD),$(TARGET)/etcd/etcd)) $(BENCH)

.PHONY: bench-executed install-restate
WITH_RESTATE := $(if $(filter 0,$(RESTATE)),,benches/with-restate)
BENCH_EXECUTED := cargo bench --workspace $(CARGO_FLAGS) --bench executed
bench-executed: tools-postgresql $(if $(WITH_RESTATE),install-restate) $(BUILD_GATE) ## compare executed writes with an outbox in replicated PostgreSQL and with Restate; RESTATE=0 leaves Restate out; BENCH='--rounds 1' changes a run
	@# Beside Restate, Cargo has no network from which to fetch crates.
	@$(STAGE) build-bench $(BENCH_EXECUTED) --no-run
	@$(STAGE) bench-executed $(WITH_RESTATE) $(BENCH_EXECUTED) -- --gate $(GATE) $(BENCH)

install-restate: tools-restate
	@$(STAGE) install-restate benches/with-restate

.PHONY: bench-cost
bench-cost: $(BUILD_GATE) ## compare the processor time of an intent with that of the older binary in BEFORE
	@$(STAGE) bench-cost cargo bench --workspace $(CARGO_FLAGS) --bench three_nodes -- \
		--gate $(GATE) --before $(abspath $(BEFORE)) --rounds 5 $(BENCH)

bench-%: benches/%.rs $(BUILD_GATE)
	@$(STAGE) $@ cargo bench --workspace $(CARGO_FLAGS) --bench $* -- --gate $(GATE) $(BENCH)

bench-%: benches/%.py $(BUILD_GATE)
	@$(STAGE) $@ python3 $< --gate $(GATE) $(BENCH)

# These use the two rules above.
bench-memory: ## measure how far one request raises a node's peak memory; BENCH='--only csv' changes a run
bench-guard: ## compare an allowed call of a guarded function with one submit; BENCH='--calls 200' changes a run
bench-proxy: ## measure the HTTP proxy's latency and memory; BENCH='--calls 200' changes a run
bench-tracing: ## compare submits with and without tracing; BENCH='--ratio 1' changes a run
bench-instructions: ## count instructions and allocations per request with valgrind; BENCH='--loads read' changes a run
bench-questions: ## time an auditor's questions on 100,000 intents; BENCH='--intents 30000' changes a run
bench-backtest: ## time a backtest of 1,000,000 intents; BENCH='--intents 100000' changes a run
bench-archive: ## measure what the archive saves and costs; BENCH='--only size --live 10000' changes a run
bench-fleet: ## compare 1,000 quiet agents alone and next to loud ones; BENCH='--rounds 1' changes a run
bench-readers: ## compare submits alone and while 20 readers catch up on the audit log; BENCH='--rounds 1' changes a run
bench-growth: ## compare the cost of 1,000,000 stored intents with 10,000; BENCH='--intents …' changes a run
bench-audit: ## search 1,000,000 entries of the audit log; BENCH='--before FILE' measures an older gate's submits too
bench-review: ## time the queue with 10,000 held intents, and a decision on 50
bench-rules: ## measure what a condition and a budget add to a submit; BENCH='--periods 2' changes a run
bench-failover: ## kill the leader of three 200 times under load; BENCH='--kills 20' changes a run
bench-regions: tools-faults ## three regions with 40 ms between them (as root): failover and submits; BENCH='--cuts 5' changes a run

.PHONY: simulate simulator planted-bugs
SIMULATOR := --features sim/simulated --test simulated
# Optimising takes longer than the few seeds of SHORT=1.
BUILD_SIMULATOR := $(BUILD) $(SIMULATOR) $(if $(SHORT),,$(OPTIMISED))
SECONDS_OF_SEEDS ?= 180
simulator: tools-build ## build the simulator, and run its own tests
	@$(STAGE) build-simulator cargo build $(BUILD_SIMULATOR) --bin qgate-sim
	@$(STAGE) test-simulator cargo test $(BUILD_SIMULATOR)

planted-bugs: simulator ## check that simulated clusters reveal each planted bug
	@$(STAGE) planted-bugs scripts/faults/planted-bugs $(BUILT)/qgate-sim

simulate: simulator ## run simulated clusters for four minutes, from new seeds that are printed; SECONDS_OF_SEEDS=3600 FIRST_SEED=1 changes a run
	@$(STAGE) simulate scripts/simulate $(BUILT)/qgate-sim $(SECONDS_OF_SEEDS) $(FIRST_SEED)

.PHONY: moments undos measured
ROUNDS ?= 10
measured: tools-build tools-postgresql ## measure freezing and previewing on this machine
	@FREEZES=100 $(STAGE) measured cargo test --release $(CARGO_FLAGS) --test cluster measured:: -- \
		--nocapture --test-threads 1

moments: tools-build tools-postgresql ## kill the leader at twelve moments of its calls, 10 times each; ROUNDS=25 changes it
	@$(STAGE) build cargo test $(BUILD) --test cluster --no-run
	@MOMENTS_ROUNDS=$(ROUNDS) $(STAGE) moments cargo test $(BUILD) --test cluster moments:: -- \
		--nocapture --test-threads 1

undos: SEEDS ?= 100
undos: tools-build tools-postgresql ## undo 100 random runs of each kind, and compare whole dumps; SEEDS=20 changes it
	@QGATE_UNDO_SEEDS=$(SEEDS) $(STAGE) undos cargo test $(BUILD) --test node -- \
		restoring::generated restoring::dependent restoring::unreliable

.PHONY: build-long faults planted-faults
# This program has its own directory, so that it never replaces the one that other tests are running.
LONG_GATE := $(abspath $(TARGET))/long/$(notdir $(BUILT))/qgate
build-long: tools-build
	@CARGO_BUILD_BUILD_DIR=$(abspath $(TARGET)) $(STAGE) build-long cargo build $(BUILD_LONG) \
		--bin qgate --test guarantees --test fuzz --target-dir $(TARGET)/long

RUNS ?= 1
faults: build-long tools-faults ## inject faults into real nodes (as root, with FUSE), and add the counts to tests/cluster/campaign; RUNS=10 changes it
	@$(STAGE) build cargo test $(BUILD) --test faults --no-run
	@QGATE_FAULTS_GATE=$(LONG_GATE) $(STAGE) faults scripts/faults/campaign-cluster $(RUNS) \
		cargo test $(BUILD) --test faults --

planted-faults: build-long tools-faults ## give real nodes each planted bug, and inject faults until it is detected (as root, with FUSE)
	@$(STAGE) build cargo test $(BUILD) --test faults --test interface --no-run
	@$(STAGE) planted-verify scripts/faults/planted-bugs-verify $(LONG_GATE) \
		cargo test $(BUILD) --test interface --
	@$(STAGE) planted-faults scripts/faults/planted-bugs-cluster $(LONG_GATE) \
		cargo test $(BUILD) --test faults --

fuzz: export FUZZ_SEED ?= $(shell date +%s)
fuzz: export FUZZ_FACTOR ?= 10
fuzz: tools-build ## mutate 10 times as many inputs as `make test`, from a new seed that is printed; FUZZ_FACTOR=300 changes it
	@$(STAGE) fuzz cargo test $(BUILD_LONG) --test fuzz --no-fail-fast -- --nocapture

.PHONY: guarantees
guarantees: export FIRST_SEED ?= $(shell date +%s)000
guarantees: export HISTORIES ?= 100000
guarantees: tools-build ## check the guarantees on 100,000 random histories, from new seeds that are printed; FIRST_SEED=7 HISTORIES=1 repeats one
	@$(STAGE) guarantees cargo test $(BUILD_LONG) --test guarantees random_histories -- --nocapture
