# Contacts of HubSpot, read and written in batches. README.md says what to set up.
kind: rest
parallel_writes: true
headers: { Authorization: "Bearer ${secret:hubspot}" }
read:
  method: POST
  url: https://api.hubapi.com/crm/objects/2026-09/contacts/batch/read
  body: |
    {"properties": {{ fields }}, "inputs": [
      {% for id in ids %}{"id": "{{ id }}"}{{ "," if not loop.last }}{% endfor %}
    ]}
  records_at_a_time: 100
  list: results
  fields: properties
write:
  method: POST
  url: https://api.hubapi.com/crm/objects/2026-09/contacts/batch/update
  # Every value is text there, and an empty one clears the property.
  body: |
    {"inputs": [
      {% for one in records %}
        {"id": "{{ one.id }}", "properties": {
          {% for name, value in one.set | items %}
            "{{ name }}": "{{ value if value is not none else '' }}"{{ "," if not loop.last }}
          {% endfor %}
        }}{{ "," if not loop.last }}
      {% endfor %}
    ]}
  records_at_a_time: 100
  # 207 lists the records that were written under `results`, and the others under `errors`.
  results: { list: results, id: id }
quota_exceeded: { status: [429], when: { policyName: DAILY } }
