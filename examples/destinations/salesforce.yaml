# Contacts of Salesforce, read and written as sObject Collections. README.md says what to set up.
kind: rest
# Remove this if records are refused with UNABLE_TO_LOCK_ROW, as contacts of one account can be.
parallel_writes: true
headers: { Authorization: "Bearer ${secret:salesforce}" }
# Custom fields end with __c there: the names of agents, and those of Salesforce.
names:
  account_name: Account_Name__c
  contact_name: Contact_Name__c
  industry: Industry__c
  lead_score: Lead_Score__c
read:
  method: POST
  url: https://acme.my.salesforce.com/services/data/v65.0/composite/sobjects/Contact
  body: { ids: "{{ ids }}", fields: "{{ ['Id'] + fields }}" }
  records_at_a_time: 1000
  id: Id
  timeout: 30s
write:
  method: PATCH
  url: https://acme.my.salesforce.com/services/data/v65.0/composite/sobjects
  body: |
    {"allOrNone": false, "records": [
      {% for one in records %}
        {{ dict(one.set, id=one.id, attributes={"type": "Contact"}) }}{{ "," if not loop.last }}
      {% endfor %}
    ]}
  records_at_a_time: 200
  # Triggers and flows run before Salesforce answers. If 200 records take longer, send fewer.
  timeout: 120s
  # The status is 200 even if records were refused: each result says whether it was written.
  results: { when: { success: true } }
quota_exceeded: { status: [403], when: { errorCode: REQUEST_LIMIT_EXCEEDED } }
