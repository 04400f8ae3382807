"""orders.py [--go-on] TEXT... posts each text with a new key, and prints what it is told.

Like many programs, it hides the message of a refusal. Without --go-on, it stops at the first one.
The text "own key" always has the same key.
"""

import json
import os
import sys
import uuid
from urllib.error import HTTPError
from urllib.request import Request, urlopen

for text in [word for word in sys.argv[1:] if word != "--go-on"]:
    body = json.dumps({"text": text, "meta": {"sent_at": os.environ.get("NOW")}}).encode()
    key = text if text == "own key" else uuid.uuid4().hex
    headers = {"Content-Type": "application/json", "Idempotency-Key": key}
    try:
        with urlopen(Request("https://shop.test/orders", body, headers)) as answer:
            print("told", json.load(answer)["id"], flush=True)
    except HTTPError as refusal:
        print("told", refusal.headers["Qgate-Code"] or refusal.code, flush=True)
        if "--go-on" not in sys.argv:
            sys.exit(3)
