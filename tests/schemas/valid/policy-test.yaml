# Together, these documents use every key of the schema.
lookups:
  order: {A-1: {total: 5}, A-2: null, A-3: {$error: timeout}, A-4: {$json: "{}"}}
agents:
  bot: {owner: carol, framework: langchain, risk_tier: high, metadata: {team: support}}
groups: {finance: [alice, bob]}
tests:
  - name: every kind of step
    lookups: {order: {"*": null}}
    agents: {other: {}}
    groups: {sales: dave}
    steps:
      - at: 2030-01-11T22:30:00Z
        lookups: {order: {7: null}}
        agent: bot
        name: first
        repeat: 2
        submit: {resource: crm}
        expect: {decision: hold, rule: budgets, gate: crm, message: exceeded, approvals: 1, paths: {order: [/orders/7]}}
      - expect: {decision: hold, approvers: [alice, finance], confirmable: false}
      - {at: +90m, approve: [alice], intent: first, expect: allow}
      - reject: bob
      - report: succeeded
      - {submit: '{"resource": "crm"}', expect: hold}
---
tests:
  - name: every field of a request
    steps:
      - expect: hold
        submit:
          resource: crm
          trigger: write
          payload: {id: 7}
          metadata: {environment: prod}
          context: {reason: asked}
          policy: crm
          action: update
          recordCount: 1
          estimated_value_usd: 1.5
          sensitivity_tags: [pii]
          idempotency_key: a
          on_behalf_of: ann
          on_behalf_of_verified: true
          expiresIn: 1h
          profile: null
          join: true
          runId: a
          request_key: null
      - expect: hold
        submit:
          destination: crm
          policy_id: crm
          record_count: 1
          estimatedValueUsd: 1.5
          sensitivityTags: [pii]
          idempotencyKey: b
          onBehalfOf: ann
          expires_in: 1h
          run_id: a
      - {submit: {resource: crm, policyId: crm, estimated_records: 1}, expect: hold}
      - {submit: {resource: crm, estimatedRecords: 1}, expect: hold}
