"""Copies lead scores to Salesforce. The scoring service has returned nothing, so it blanks them."""

import os

from simple_salesforce.api import Salesforce

salesforce = Salesforce(
    instance_url=os.environ["SALESFORCE_URL"], session_id=os.environ["SALESFORCE_SESSION"]
)
scores: dict[str, int] = {}

contacts = salesforce.query_all("SELECT Id FROM Contact")["records"]
for contact in contacts:
    salesforce.Contact.update(contact["Id"], {"Lead_Score__c": scores.get(contact["Id"])})
print(f"updated {len(contacts)} contacts")
