"""Encodes the few fields of gate.proto that the stories use, so that no code is generated."""

from __future__ import annotations

from collections.abc import Mapping
from io import BytesIO

_VARINT, _BYTES = 0, 2


def encode(fields: Mapping[int, str | bool]) -> bytes:
    message = b""
    for number, value in fields.items():
        if isinstance(value, bool):
            message += _varint(number << 3 | _VARINT) + _varint(value)
        else:
            data = value.encode()
            message += _varint(number << 3 | _BYTES) + _varint(len(data)) + data
    return message


def decode(message: bytes) -> dict[int, bytes]:
    """The strings of a message, by field number."""
    stream, fields = BytesIO(message), {}
    while stream.tell() < len(message):
        tag, value = _read_varint(stream), _read_varint(stream)
        if tag & 7 == _BYTES:
            fields[tag >> 3] = stream.read(value)
    return fields


def _varint(value: int) -> bytes:
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + _varint(value >> 7)


def _read_varint(stream: BytesIO) -> int:
    byte = stream.read(1)[0]
    return byte if byte < 128 else byte & 127 | _read_varint(stream) << 7
