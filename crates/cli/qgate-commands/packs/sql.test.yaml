# Run these with `qgate policy test`. Add a step whenever you change a rule.

tests:
  - name: reads and small changes by id are allowed
    steps:
      - submit: { resource: db.query, payload: { sql: "SELECT count(*) FROM users" } }
        expect: allow
      - submit: { resource: db.query, payload: { sql: "UPDATE tickets SET state = 'closed' WHERE id IN (1, 2)" } }
        expect: allow
      - submit: { resource: db.query, payload: { sql: "INSERT INTO notes (id, body) VALUES (1, 'DROP TABLE users')" } }
        expect: allow
      - submit: { resource: db.query, payload: { sql: "DELETE FROM tickets WHERE id IN (?, ?)", params: [3, 4] } }
        expect: allow

  - name: changes to whole tables are blocked
    steps:
      - submit: { resource: db.query, payload: { sql: "SELECT 1; DROP TABLE tickets" } }
        expect: { decision: block, message: migrations }
      - submit: { resource: db.query, payload: { sql: "TRUNCATE tickets" } }
        expect: block
      - submit: { resource: db.query, payload: { sql: "DELETE FROM tickets" } }
        expect: { decision: block, message: every row }

  - name: other changes need approval
    steps:
      - submit: { resource: db.query, payload: { sql: "DELETE FROM tickets WHERE state = 'closed'" } }
        expect: { decision: hold, rule: require_approval_over }
      - submit: { resource: db.query, payload: { sql: "UPDATE users SET plan = 'free' WHERE id = 5" } }
        expect: { decision: hold, message: protected table }
      - submit: { resource: db.query, payload: { sql: "ALTER TABLE tickets ADD COLUMN due date" } }
        expect: { decision: hold, message: Only reads }
      - submit: { resource: db.query, payload: { sql: "SELECT pg_terminate_backend(42)" } }
        expect: { decision: hold, message: pg_terminate_backend }
      - submit: { resource: db.query, payload: { sql: "SELECT 'unfinished" } }
        expect: hold

  - name: harmless calls that the gate cannot parse can be approved
    steps:
      - submit:
          resource: db.query
          payload: { sql: "SELECT /* a /* nested */ comment */ * FROM tickets WHERE deleted_at IS NULL OFFSET $1", params: [5] }
        expect: hold
      - { approve: alice, expect: allow }
      - submit:
          resource: db.query
          payload: { describe: tickets }
        expect: hold
      - { approve: alice, expect: allow }
