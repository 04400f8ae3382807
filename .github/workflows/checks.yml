# Runs the checks on pull requests and on the main branch, whose cache pull requests start from.
# The release workflow calls it too, and adds the slow checks.
name: Checks

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
    inputs:
      release:
        description: Also run `make test-release`
        type: boolean
        default: false

permissions: {}

defaults:
  run:
    shell: bash

jobs:
  test:
    name: Tests and linters
    runs-on: ubuntu-24.04
    container:
      image: rust:1.95-bookworm
      # Tests mount file systems and create networks. An init process reaps the nodes that they kill.
      options: --privileged --init
    timeout-minutes: ${{ inputs.release && 330 || 120 }}
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # The release checks build the previous release.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup component add clippy rustfmt
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: 20
      - uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
        with:
          path: |
            ~/.cache/quorum-gate/commits
            ~/.cache/quorum-gate/rocksdb
            ~/.cache/quorum-gate/tools
            /usr/local/cargo/bin/cargo-nextest
          key: checks-${{ hashFiles('Cargo.lock', '.ci/run') }}
          restore-keys: checks-
      - name: Install SeaweedFS
        run: |
          curl -fsSL https://github.com/seaweedfs/seaweedfs/releases/download/4.18/linux_amd64.tar.gz |
            tar -xz -C /usr/local/bin weed
      - run: .ci/run
      # This downloads the RustSec database, so it is not part of .ci/run, which installs the tool.
      - name: Check the dependencies for security advisories
        run: ~/.cache/quorum-gate/tools/bin/cargo-deny --locked check advisories
      - if: inputs.release
        uses: actions/setup-go@d35c59abb061a4a6fb18e82ac0862c26744d6ab5 # v5.5.0
        with:
          go-version: stable
          cache: false
      - if: inputs.release
        name: Release checks
        run: |
          go install helm.sh/helm/v4/cmd/helm@v4.2.0
          go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
          go install github.com/cli/cli/v2/cmd/gh@v2.102.0
          curl -fsSL -o kubectl https://dl.k8s.io/release/v1.34.3/bin/linux/amd64/kubectl
          install kubectl /usr/local/bin && rm kubectl
          CARGO_TARGET_DIR=~/.cache/quorum-gate/target make test-release CARGO_FLAGS=--locked

  build:
    name: Build on ${{ matrix.runner }}
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup default 1.95
      - name: Client commands alone
        run: cargo run --locked --bin qgate --no-default-features -- policy test examples/policies
      - run: make build CARGO_FLAGS=--locked
