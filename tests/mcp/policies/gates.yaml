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
