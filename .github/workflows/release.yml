# Builds everything that is released from a tag such as v0.4.0, and attaches it to a draft release.
# It publishes nothing: a maintainer publishes the draft, and no job has credentials for a registry.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions: {}

defaults:
  run:
    shell: bash

jobs:
  portable:
    name: Chart and SDKs
    # This runner comes with Python, Node.js and Helm.
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: scripts/release/check-version "$GITHUB_REF_NAME"
      - run: scripts/release/package-portable target/packages
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: portable
          path: target/packages
          if-no-files-found: error
          retention-days: 7

  checks:
    name: Checks
    needs: portable
    permissions:
      contents: read
    uses: ./.github/workflows/checks.yml
    with:
      release: true

  programs:
    name: Packages and image
    # A wrong version fails the other job within seconds, before this long build starts.
    needs: portable
    runs-on: ubuntu-24.04
    # The packages need libraries at least as new as those of the system that builds them.
    container: rust:1.95-bookworm
    timeout-minutes: 180
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # The checkout belongs to another user, and the packages take their date from the commit.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make package CARGO_FLAGS=--locked
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: programs
          path: target/packages
          if-no-files-found: error
          retention-days: 7

  draft:
    name: Draft release
    needs: [portable, checks, programs]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    # This is the only job that may write, so it runs no code of the repository or its dependencies.
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          path: packages
          merge-multiple: true
      - name: Create the draft
        working-directory: packages
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check SHA256SUMS
          rm SHA256SUMS
          files=(*)
          sha256sum -- "${files[@]}" >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag \
            --title "Quorum Gate ${GITHUB_REF_NAME#v}" --notes "See CHANGELOG.md." \
            "${files[@]}" SHA256SUMS
