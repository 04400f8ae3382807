# Lets an agent keep records up to date, and holds bulk changes, deletions and lost values.
#
# Change the resources to yours. A call that deletes or merges must have a resource that says so,
# such as crm.contacts.delete.

gates:
  - name: crm
    resource: crm.*
    policies:
      # This adds up the calls of all agents, so a bulk change in slices is held too.
      - require_approval_over: { over: 100, within: 1h }
      - require_approval_if_clears: { over: 0, fields: [email, phone, owner, owner_id] }
        message: This empties contact details or the owner.
      - require_approval_if_changes_over: { percent: 25, fields: [amount] }
        message: This changes the amount of a deal by more than a quarter.
      - require_approval_if_template_error
      - reviser_may_approve: false

  - name: crm-deletions
    resource: crm.*delete*
    policies:
      - require_approval: always
        message: Deleting records needs approval.

  - name: crm-merges
    resource: crm.*merge*
    policies:
      - require_approval: always
        message: A merge cannot be undone.

  # Nobody can approve a call that `block_if_pii` cannot read, so people check these instead.
  # Change `file` in both conditions to the field in which your imports name their file.
  - name: crm-files
    resource: crm.*
    policies:
      - require_approval_when:
          if: >-
            type(payload) == map && type(payload.?file.orValue(null)) == string
            && payload.file.matches(r"(?i)\.(csv|xlsx?)$")
          message: The gate cannot read this file. Check the import for card numbers and keys.

  - name: crm-secrets
    resource: crm.*
    when: >-
      !(type(payload) == map && type(payload.?file.orValue(null)) == string
        && payload.file.matches(r"(?i)\.(csv|xlsx?)$"))
    policies:
      - block_if_pii: [card_number, api_key]
        message: Card numbers and keys do not belong in the CRM.
