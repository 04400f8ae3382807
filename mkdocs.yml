# The manual as a site. `make docs` builds it, and fails on a broken link or a page missing from `nav`.
site_name: Quorum Gate
site_dir: target/docs
use_directory_urls: false
exclude_docs: /site/
hooks: [docs/site/hooks.py]

# Messages, help texts and alerts name these paths, also in released builds. Each only points to its
# page. The SDKs print the path of errors/README.md, so that page must not move either.
not_in_nav: |
  /audit.md
  /benchmarks.md
  /cluster.md
  /deployment.md
  /destinations.md
  /glossary.md
  /grpc.md
  /operations.md
  /policies.md
  /recovery.md
  /rules/testing.md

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
  - Contents: README.md
  - Start:
      - Overview: repository/README.md
      - start/install.md
      - start/tutorial.md
      - start/command-line.md
  - Concepts:
      - concepts/README.md
      - concepts/guarantees.md
      - concepts/retries.md
      - concepts/waiting.md
  - Guides:
      - Write agents:
          - guides/agents/python.md
          - guides/agents/arguments.md
          - guides/agents/failures.md
          - guides/agents/identity.md
          - guides/agents/undo.md
          - guides/agents/chat.md
          - guides/agents/typescript.md
          - guides/agents/mcp.md
          - guides/agents/mcp-oauth.md
          - guides/agents/hook.md
          - guides/agents/proxy.md
          - guides/agents/proxy-sandbox.md
          - guides/agents/http.md
          - guides/agents/batch.md
          - guides/agents/grpc.md
          - guides/agents/workers.md
      - Write policy:
          - guides/policy/README.md
          - guides/policy/conditions.md
          - guides/policy/declarations.md
          - guides/policy/packs.md
          - guides/policy/lookups.md
          - guides/policy/budgets.md
          - guides/policy/records.md
          - guides/policy/sql.md
          - guides/policy/shell.md
          - guides/policy/titles.md
          - guides/policy/lint.md
          - guides/policy/testing.md
          - guides/policy/changing.md
          - guides/policy/editors.md
          - guides/policy/files.md
          - guides/policy/expressions.md
      - Review:
          - guides/review/page.md
          - guides/review/previews.md
          - guides/review/undo.md
          - guides/review/approvals.md
          - guides/review/standing.md
          - guides/review/privacy.md
          - guides/review/freezes.md
      - Connect your systems:
          - guides/destinations/README.md
          - guides/destinations/http.md
          - guides/destinations/rest.md
          - guides/destinations/postgres.md
          - guides/destinations/smtp.md
          - guides/destinations/lookups.md
          - guides/destinations/templates.md
          - guides/destinations/secrets.md
          - guides/destinations/outcomes.md
      - Operate:
          - guides/operate/deployment.md
          - guides/operate/kubernetes.md
          - guides/operate/configuration.md
          - guides/operate/outbound-proxy.md
          - guides/operate/cluster.md
          - guides/operate/regions.md
          - guides/operate/clocks.md
          - guides/operate/operations.md
          - guides/operate/encryption.md
          - guides/operate/traces.md
          - guides/operate/capacity.md
          - guides/operate/load-testing.md
          - guides/operate/backup.md
          - guides/operate/archive.md
          - guides/operate/recovery.md
          - guides/operate/channels.md
          - guides/operate/sign-in.md
          - guides/operate/workloads.md
      - Audit:
          - guides/audit/log.md
          - guides/audit/page.md
          - guides/audit/statistics.md
          - guides/audit/find.md
          - guides/audit/questions.md
          - guides/audit/refusals.md
          - guides/audit/outsiders.md
          - guides/audit/sinks.md
          - guides/audit/analytics.md
          - guides/audit/retention.md
  - Reference:
      - reference/cli.md
      - reference/http.md
      - reference/python.md
      - reference/configuration.md
      - reference/proxy.md
      - reference/typescript.md
      - reference/failover.md
      - reference/mcp.md
      - reference/destinations.md
      - errors/README.md
      - reference/payloads.md
      - reference/backtests.md
      - reference/lookups.md
      - reference/limits.md
      - reference/metrics.md
      - reference/glossary.md
      - reference/compatibility.md
      - reference/formats.md
      - reference/zehrava-gate.md
      - repository/CHANGELOG.md
  - Development:
      - repository/ARCHITECTURE.md
      - repository/CONTRIBUTING.md
      - development/guarantees.md
      - development/faults.md
      - development/benchmarks.md
      - Design decisions:
          - development/decisions/0001-openraft-line.md
          - development/decisions/0002-serde-yaml-line.md
          - development/decisions/0003-state-in-rocksdb-behind-read.md
          - development/decisions/0004-facts-and-judgement.md
          - development/decisions/0005-rocksdb-build.md
          - development/decisions/0006-durable-encoding.md
          - development/decisions/0007-who-counts-and-what-a-claim-holds.md
          - development/decisions/0008-what-leaves-a-node.md
          - development/decisions/0009-log-files-are-written-again.md
          - development/decisions/0010-what-a-submit-costs.md
          - development/decisions/0011-between-nodes.md
          - development/decisions/0012-when-a-disk-or-a-way-is-bad.md
          - development/decisions/0014-fault-injection.md
          - development/decisions/0017-freezes.md
          - development/decisions/0018-mail.md
          - development/decisions/0019-once-in-a-database.md
          - development/decisions/0020-previews.md
          - development/decisions/0021-records-over-http.md
          - development/decisions/0022-leaves-that-others-can-read.md
          - development/decisions/0024-restoring-a-cluster.md
          - development/decisions/0026-mcp-proxy.md
          - development/decisions/0027-sessions.md
          - development/decisions/0028-own-cel-evaluator.md
          - development/decisions/0029-budgets-in-the-log.md
          - development/decisions/0030-typed-operations.md
          - development/decisions/0032-declared-resources.md
          - development/decisions/0033-undo.md
          - development/decisions/0034-http-proxy.md
          - development/decisions/0035-continuous-backup.md
          - development/decisions/0036-archive.md
          - development/decisions/0037-write-effects.md
          - development/decisions/0038-what-a-write-costs.md
