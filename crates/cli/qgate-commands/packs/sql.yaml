# Lets an agent read a database and change a few rows by their ids. Everything else needs approval.
#
# Change db.* in both places to the resource of your SQL tool, for example mcp.postgres.query.

resources:
  db.*:
    # Name your database: postgres, mysql, sqlite, sqlserver, snowflake or bigquery. With generic,
    # a read needs approval if it uses the syntax or the functions of only one of them.
    dialect: generic
    # Your own functions that only read, as queries name them, for example [auth.uid, similarity].
    harmless_functions: []

lists:
  # Any change to these tables needs approval.
  sql_protected_tables: [accounts, payments, permissions, roles, users]

expressions:
  sql_arguments: "(type(payload) == map ? payload.map(key, payload[key]) : [payload]).flatten()"

gates:
  - name: sql
    resource: db.*
    policies:
      # Nobody can approve a call while a `block_when` cannot be evaluated. The second half of these
      # two conditions rules out calls that lack the keywords, even as JSON escapes, so that people
      # can approve other SQL that the gate cannot parse.
      - block_when:
          if: >-
            sql.exists(s, s.verb in ["drop", "truncate"])
            && expr.sql_arguments.exists(value,
              type(value) in [list, map] || type(value) == string && value.matches(r"(?i)(drop|truncate)\b|\\u00[4-7]"))
          message: Dropping and truncating are left to migrations.
      - block_when:
          if: >-
            sql.exists(s, s.verb in ["update", "delete"] && !s.has_where)
            && expr.sql_arguments.exists(value,
              type(value) in [list, map] || type(value) == string && value.matches(r"(?is)(update\b.*set|delete)\b|\\u00[4-7]"))
          message: This changes every row of the table. Add a WHERE clause.
      # This rule has no message, because the gate's own reason names the functions.
      - require_approval_when: sql.exists(s, size(s.unknown_functions) > 0)
      - require_approval_when:
          if: sql.exists(s, !s.is_read && size(s.unknown_functions) == 0 && !(s.verb in ["insert", "update", "delete"]))
          message: Only reads, INSERT, UPDATE and DELETE run without approval.
      - require_approval_when:
          if: sql.exists(s, !s.is_read && s.tables.exists(t, t in lists.sql_protected_tables))
          message: This changes a protected table.
      - require_approval_over: 50
        message: Change at most 50 rows at a time, and select them by id.
      - reviser_may_approve: false
