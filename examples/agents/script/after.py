"""Sets the phone number of 847 contacts in crm.db, and counts how often each is written."""

import sqlite3

from quorum_gate import Gate

gate = Gate()  # QGATE_ENDPOINT, QGATE_API_KEY
db = sqlite3.connect("crm.db")
db.execute("create table if not exists contacts (id primary key, phone, writes default 1)")

UPSERT = """insert into contacts (id, phone) values (:id, :phone)
            on conflict (id) do update set phone = :phone, writes = writes + 1"""


@gate.guard(resource="crm.contacts", trigger="write")
def update_contacts(records: list[dict]) -> int:
    with db:
        db.executemany(UPSERT, records)
    return len(records)


enriched = [{"id": f"c{n}", "phone": f"+1 555 {n:04}"} for n in range(847)]
written = update_contacts(enriched)
print(written, "contacts updated")
