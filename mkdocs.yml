# The manual as a site. `make docs` builds it, and fails on a broken link or a page missing from `nav`.
site_name: Quorum Gate
site_dir: target/docs
use_directory_urls: false
exclude_docs: /site/
hooks: [docs/site/hooks.py]

# The notes for contributors are reached through their links.
not_in_nav: |
  /development/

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
      - start/production.md
      - concepts/README.md
      - concepts/guarantees.md
  - For reviewers: reviewers.md
  - Guides:
      - Connect an agent:
          - guides/agents/python.md
          - guides/agents/typescript.md
          - guides/agents/mcp.md
          - guides/agents/gateway.md
          - guides/agents/hook.md
          - guides/agents/proxy.md
          - guides/agents/http.md
      - Write policy:
          - guides/policy/conditions.md
          - guides/policy/lookups.md
          - guides/policy/budgets.md
          - guides/policy/packs.md
          - guides/policy/testing.md
      - Let the gate make the write:
          - guides/destinations/postgres.md
          - guides/destinations/rest.md
          - guides/destinations/http.md
      - Review and undo:
          - guides/review/approvals.md
          - guides/review/undo.md
          - guides/review/freezes.md
      - Operate:
          - guides/operate/folder.md
          - guides/operate/deployment.md
          - guides/operate/kubernetes.md
          - guides/operate/regions.md
          - guides/operate/channels.md
          - guides/operate/sign-in.md
          - guides/operate/operations.md
          - guides/operate/backup.md
          - guides/operate/recovery.md
      - Audit:
          - guides/audit/log.md
          - guides/audit/outsiders.md
          - guides/audit/retention.md
      - guides/troubleshooting.md
  - Reference:
      - Agents:
          - reference/sdks.md
          - reference/python.md
          - reference/typescript.md
          - reference/mcp.md
          - reference/hook.md
          - reference/proxy.md
          - reference/workers.md
          - reference/retries.md
          - reference/failover.md
      - Policy:
          - reference/policy.md
          - reference/rules.md
          - reference/declarations.md
          - reference/expressions.md
          - reference/lookups.md
          - reference/payloads.md
          - reference/sql.md
          - reference/shell.md
          - reference/packs.md
          - reference/policy-tests.md
          - reference/backtests.md
      - Destinations:
          - reference/destinations.md
          - reference/postgres.md
      - Review:
          - reference/review.md
          - reference/approvals.md
          - reference/privacy.md
          - reference/previews.md
          - reference/undo.md
          - reference/freezes.md
          - reference/channels.md
      - Operation:
          - reference/configuration.md
          - reference/folder.md
          - reference/operations.md
          - reference/doctor.md
          - reference/cluster.md
          - reference/kubernetes.md
          - reference/sign-in.md
          - reference/recovery.md
          - reference/storage.md
          - reference/alerts.md
          - reference/metrics.md
          - reference/traces.md
          - reference/load-testing.md
      - Audit:
          - reference/audit.md
          - reference/reports.md
          - reference/sinks.md
          - reference/retention.md
      - Interfaces:
          - reference/command-line.md
          - reference/cli.md
          - reference/api.md
          - reference/http.md
          - errors/README.md
          - reference/limits.md
          - reference/glossary.md
      - Releases:
          - reference/compatibility.md
          - reference/formats.md
          - reference/zehrava-gate.md
          - repository/CHANGELOG.md
