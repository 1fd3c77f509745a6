"""Encodes the parts of RDB files, and the commands of append-only files and replication streams."""

import struct

from harness.resp import encode


def string(text: bytes) -> bytes:
    return b"\x80" + struct.pack(">I", len(text)) + text


def expiry(unix_ms: int) -> bytes:
    return b"\xfc" + struct.pack("<q", unix_ms)


def rdb(*items: bytes) -> bytes:
    return b"REDIS0012" + b"".join(items) + b"\xff" + bytes(8)


def commands(*lines: str) -> bytes:
    return b"".join(encode(*line.encode().split()) for line in lines)
