## The gate holds a write for review if no policy covers its resource.
gates:
  - name: contacts
    resource: crm.contacts
    policies:
      ## A write of more than 10 records waits for a reviewer.
      - require_approval_over: 10
      ## To say who must approve it, uncomment these two lines and groups/reviewers.yaml.
      # - require_approvals: {group: reviewers, count: 1}
      # - reviser_may_approve: false
