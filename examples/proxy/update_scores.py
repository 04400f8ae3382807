"""Copies lead scores from a JSON file to Salesforce. Its bug is to blank those that are missing."""

import json
import os
import sys
from pathlib import Path

from simple_salesforce.api import Salesforce

salesforce = Salesforce(
    instance_url=os.environ["SALESFORCE_URL"], session_id=os.environ["SALESFORCE_SESSION"]
)
scores: dict[str, int] = json.loads(Path(sys.argv[1]).read_text()) if sys.argv[1:] else {}

contacts = salesforce.query_all("SELECT Id FROM Contact")["records"]
for contact in contacts:
    salesforce.Contact.update(contact["Id"], {"Lead_Score__c": scores.get(contact["Id"])})
print(f"updated {len(contacts)} contacts")
