"""Checks a receipt as the manual describes it, and reads the table of commitments from there."""

import re
from base64 import b64decode
from hashlib import sha256
from pathlib import Path

import cbor2
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

MANUAL = (Path(__file__).parents[2] / "docs/reference/audit.md").read_text()
POSITIONS = {
    (int(kind), name): [int(step) for step in position.split(".")]
    for kind, cell in re.findall(r"^\| `.*\| (\d+) \| (.*) \|$", MANUAL, re.MULTILINE)
    for name, position in re.findall(r"`(\w+)` at ([\d.]+)", cell)
}


def disclosed(receipt, keys):
    """Returns the name and the value of everything that a valid receipt discloses."""
    lines, note = receipt.split("\ncheckpoint\n")
    size, root = _signed_head(note, keys)
    openings, proven = [], {}
    for word, *rest in (line.split(" ") for line in lines.splitlines()):
        if word == "open":
            openings.append(rest)
        elif word == "leaf":
            proof = []
            proven[int(rest[0])] = (b64decode(rest[1]), proof)
        elif word == "node":
            proof.append(b64decode(rest[0]))
    leaves, previous = {}, None
    for sequence, (data, proof) in proven.items():
        assert _root(sequence, size, data, proof) == root, "a leaf is not in the log"
        leaves[sequence] = leaf = [*cbor2.loads(data), None]
        assert (leaf[1], leaf[9]) == (sequence, previous), "a leaf is missing"
        previous = sequence
    values = []
    for sequence, name, salt, text in openings:
        value = b"" if text == "-" else b64decode(text)
        kind, recorded = leaves[int(sequence)][8]
        for step in POSITIONS[kind, name]:
            recorded = recorded[step]
        hashed = sha256(value).digest() if name in ("payload", "lookups") else value
        assert sha256(b64decode(salt) + hashed).digest() == recorded, f"the {name} was changed"
        values.append((name, value))
    return values


def _signed_head(note, keys):
    text, signatures = note.split("\n\n")
    origin, size, root = text.splitlines()
    _, name, signature = signatures.splitlines()[0].split(" ")
    signature = b64decode(signature)
    pattern = rf"^key (\d+) (\S+) {re.escape(name)}\+{signature[:4].hex()}\+(\S+)$"
    since, until, key = re.search(pattern, keys, re.MULTILINE).groups()
    assert name == origin
    assert int(since) < int(size) <= int(size if until == "-" else until)
    public = Ed25519PublicKey.from_public_bytes(b64decode(key)[1:])
    public.verify(signature[4:], f"{text}\n".encode())
    return int(size), b64decode(root)


def _root(index, size, leaf, proof):
    if size == 1:
        assert not proof
        return sha256(b"\0" + leaf).digest()
    half = 1 << ((size - 1).bit_length() - 1)
    if index < half:
        return sha256(b"\1" + _root(index, half, leaf, proof[:-1]) + proof[-1]).digest()
    return sha256(b"\1" + proof[-1] + _root(index - half, size - half, leaf, proof[:-1])).digest()
