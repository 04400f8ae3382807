# Judges the calls of ../scenarios.json.
gates:
  - { name: allow, resource: "allow.*", policies: [block_if_terms: [forbidden]] }
  - { name: hold, resource: "hold.*", policies: [require_approval: always, block_if_terms: [forbidden]] }
  - { name: once, resource: "once.*", policies: [idempotency_key: { window_seconds: 300, key: text }] }
  - name: failing
    resource: "failing.*"
    policies:
      - block_if_terms: [forbidden]
      - require_approval_when: payload.absent > 1
      - require_approval_when: { if: payload.amount > 0, message: Ask first. }
  - { name: capped, resource: "capped.*", policies: [block_when: payload.amount > 100] }
  - { name: rest, resource: "rest.*", policies: [require_approval_if_clears: { over: 0 }] }
  - name: unchecked
    resource: "unchecked.*"
    policies:
      - block_when: { if: payload.absent > 1, message: First rule. }
      - block_when: { if: payload.absent > 2, message: Second rule. }
