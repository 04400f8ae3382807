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
      - block_if_pii: [card_number, api_key]
        message: Card numbers and keys do not belong in the CRM.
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
