# The manual as a site. `make docs` builds it, and fails on a broken link or a page missing from `nav`.
site_name: Quorum Gate
site_dir: target/docs
use_directory_urls: false
exclude_docs: /site/
hooks: [docs/site/hooks.py]

strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  font: false # The site loads nothing from other hosts.
  features: [content.code.copy, navigation.footer, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: { icon: material/weather-night, name: Switch to dark mode }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: { icon: material/weather-sunny, name: Switch to light mode }

plugins:
  - search:
      separator: '[\s\-,.:;=/()\[\]{}"]+'

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      # Headings get the same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } }

# The hooks generate the pages below repository/ from files outside docs/.
nav:
  - Start: README.md
  - Overview and installation: repository/README.md
  - start/tutorial.md
  - start/concepts.md
  - tools/command-line.md
  - Write agents:
      - agents.md
      - agents/arguments.md
      - agents/failures.md
      - agents/identity.md
      - agents/typescript.md
      - agents/mcp.md
      - agents/mcp-oauth.md
      - agents/hook.md
      - http.md
      - batch.md
      - grpc.md
      - workers.md
  - Write policy:
      - rules/conditions.md
      - rules/packs.md
      - rules/lookups.md
      - rules/budgets.md
      - rules/records.md
      - rules/sql.md
      - rules/shell.md
      - people/titles.md
      - rules/testing.md
      - rules/changing.md
      - policies.md
      - tools/editors.md
  - Review:
      - review.md
      - previews.md
      - people/approvals.md
      - people/standing.md
      - freezes.md
  - Operate:
      - deployment.md
      - deployment/kubernetes.md
      - configuration.md
      - cluster.md
      - operations.md
      - deployment/encryption.md
      - deployment/traces.md
      - recovery.md
      - compatibility.md
      - destinations.md
      - channels.md
      - people/sign-in.md
      - people/workloads.md
  - Audit:
      - audit.md
      - audit/page.md
      - audit/statistics.md
      - audit/questions.md
      - audit/refusals.md
      - audit/outsiders.md
      - sinks.md
      - retention.md
  - Reference:
      - reference/cli.md
      - reference/http.md
      - reference/configuration.md
      - rules/expressions.md
      - errors/README.md
      - limits.md
      - metrics.md
      - glossary.md
  - Change the code:
      - repository/ARCHITECTURE.md
      - repository/CONTRIBUTING.md
      - repository/CHANGELOG.md
      - development/faults.md
      - benchmarks.md
      - Design decisions:
          - decisions/0001-openraft-line.md
          - decisions/0002-serde-yaml-line.md
          - decisions/0003-state-in-rocksdb-behind-read.md
          - decisions/0004-facts-and-judgement.md
          - decisions/0005-rocksdb-build.md
          - decisions/0006-durable-encoding.md
          - decisions/0007-who-counts-and-what-a-claim-holds.md
          - decisions/0008-what-leaves-a-node.md
          - decisions/0009-log-files-are-written-again.md
          - decisions/0010-what-a-submit-costs.md
          - decisions/0011-between-nodes.md
          - decisions/0012-when-a-disk-or-a-way-is-bad.md
          - decisions/0014-fault-injection.md
          - decisions/0016-replies-take-turns.md
          - decisions/0017-freezes.md
          - decisions/0018-mail.md
          - decisions/0019-once-in-a-database.md
          - decisions/0020-previews.md
          - decisions/0021-records-over-http.md
          - decisions/0022-leaves-that-others-can-read.md
          - decisions/0024-restoring-a-cluster.md
          - decisions/0026-mcp-proxy.md
          - decisions/0027-sessions.md
          - decisions/0028-own-cel-evaluator.md
          - decisions/0029-budgets-in-the-log.md
