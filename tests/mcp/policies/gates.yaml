gates:
  - name: everything
    resource: "*"
    policies:
      - block_if_terms: [confidential]
  - name: held-tools
    resource: "*.held_*"
    policies:
      - require_approval: always
  - name: files
    resource: "mcp.files*.edit_file"
    policies:
      - require_approval: always
  - name: claude-writes
    resource: "reviewed.*"
    policies:
      - require_approval: always
  - name: duplicates
    resource: "mcp.*.once"
    policies:
      - idempotency_key: { window_seconds: 600, key: a }
  - name: held-duplicates
    resource: "*.held_once"
    policies:
      - idempotency_key: { window_seconds: 600, key: a }
  - name: spending
    resource: "mcp.*.spend"
    policies:
      - budgets:
          - { name: own, sum: payload.amount, max: 100, per: [user.id], within: 1h, over: block }
