"""transfer.py TEXT... posts each text. If one fails, it posts "reverse" and exits with 3.

Variables change how it handles errors:

    TIMEOUT  the seconds for which it waits for the answer to "large"
    RETRY    after a time-out it repeats the request, with the `same` key or a `new` one
    SWALLOW  it exits with 0 after an error

For the text "pause", it waits until the file `go` exists. For "read", it reads `input`.
"""

import os
import signal
import sys
import time
import uuid
from pathlib import Path

import requests

session = requests.Session()


def post(text: str) -> None:
    key = uuid.uuid4().hex
    timeout = float(os.environ["TIMEOUT"]) if text == "large" and "TIMEOUT" in os.environ else None
    while True:
        try:
            answer = session.post(
                "https://shop.test/orders",
                json={"text": text},
                headers={"Idempotency-Key": key},
                timeout=timeout,
            )
            break
        except requests.Timeout:
            print("told timeout", flush=True)
            if "RETRY" not in os.environ:
                raise
            key, timeout = key if os.environ["RETRY"] == "same" else uuid.uuid4().hex, None
    refusal = answer.headers.get("Qgate-Code", answer.status_code)
    print("told", answer.json()["id"] if answer.ok else refusal, flush=True)
    answer.raise_for_status()


def pause() -> None:
    print("paused", flush=True)
    while not Path("go").exists():
        time.sleep(0.02)


signal.signal(signal.SIGTERM, signal.default_int_handler)
try:
    for word in sys.argv[1:]:
        if word == "pause":
            pause()
        elif word == "read":
            Path("input").read_text()
        else:
            post(word)
except (OSError, KeyboardInterrupt):
    try:
        post("reverse")
    finally:
        sys.exit(0 if "SWALLOW" in os.environ else 3)
