# Judges the calls of ../calls.json. Resources are named as `qgate mcp --name shop` names them.
gates:
  - name: contacts
    trigger: write
    resource: mcp.shop.update_contacts
    policies:
      - require_approval_over: 3
      - block_if_terms: [confidential]
  - name: mail
    trigger: write
    resource: mcp.shop.send_mail
    policies:
      - require_approval_if_template_error
      - block_if_terms: [wire transfer]
  - name: calls
    trigger: write
    resource: mcp.shop.call_lead
    policies:
      - idempotency_key: { window_seconds: 3600, key: lead_id }
  - name: refunds
    trigger: write
    resource: mcp.shop.refund
    policies:
      - require_approval_over: { over: 99.99, count: amount }
      - field_checks:
          - { path: amount, required: true, min: 0, max: 5000 }
  - name: settings
    trigger: write
    resource: mcp.shop.configure
    policies:
      - block_if_terms: [password]
# No gate names mcp.shop.close_account, so its calls are held.
