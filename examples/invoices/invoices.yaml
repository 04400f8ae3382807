resources:
  erp.invoice.pay:
    schema:
      type: object
      required: [invoice, cost_centre, amount]
      properties:
        invoice: { type: string }
        cost_centre: { type: string }
        amount: { type: [number, string] }
    amount: { value: payload.amount, currency: EUR, unit: major }

gates:
  - name: invoices
    resource: erp.invoice.pay
    policies:
      - require_approval_when:
          if: amount > 500
          message: The owner of the cost centre approves an invoice over 500.
      - reviser_may_approve: false
      - require_approvals:
          fallback: controllers
          from:
            by: payload.cost_centre
            table:
              CC-100: owner100@acme.example
              CC-101: owner101@acme.example
              CC-102: owner102@acme.example
              CC-103: owner103@acme.example
              CC-104: owner104@acme.example
              CC-105: owner105@acme.example
              CC-106: owner106@acme.example
              CC-107: owner107@acme.example
              CC-108: owner108@acme.example
              CC-109: owner109@acme.example
              CC-110: owner110@acme.example
              CC-111: owner111@acme.example
              CC-112: owner112@acme.example
              CC-113: owner113@acme.example
              CC-114: owner114@acme.example
              CC-115: owner115@acme.example
              CC-116: owner116@acme.example
              CC-117: owner117@acme.example
              CC-118: owner118@acme.example
              CC-119: owner119@acme.example
              CC-120: owner120@acme.example
              CC-121: owner121@acme.example
              CC-122: owner122@acme.example
              CC-123: owner123@acme.example
              CC-124: owner124@acme.example
              CC-125: owner125@acme.example
              CC-126: owner126@acme.example
              CC-127: owner127@acme.example
              CC-128: owner128@acme.example
              CC-129: owner129@acme.example
              CC-130: owner130@acme.example
              CC-131: owner131@acme.example
              CC-132: owner132@acme.example
              CC-133: owner133@acme.example
              CC-134: owner134@acme.example
              CC-135: owner135@acme.example
              CC-136: owner136@acme.example
              CC-137: owner137@acme.example
              CC-138: owner138@acme.example
              CC-139: owner139@acme.example
