"""Checks the arguments that several methods share, and converts them for the native module."""

import math
import operator
import os
import time
from datetime import datetime, timedelta
from typing import TypeAlias

from ._errors import InvalidArgumentError

BytesLike: TypeAlias = bytes | bytearray | memoryview
PathLike: TypeAlias = str | bytes | os.PathLike[str] | os.PathLike[bytes]
Duration: TypeAlias = float | timedelta  # a number is in seconds
Time: TypeAlias = float | datetime  # a number is in seconds since 1970, like time.time()

UNSIGNED_MAX = 2**64 - 1
_EXPIRY_MAX_SECONDS = 253402300799  # the end of the year 9999, the limit of datetime


def encode_path(path: PathLike) -> bytes:
    """Returns `path` in the encoding of the file system."""
    encoded = os.fsencode(path)
    if b"\0" in encoded:
        raise InvalidArgumentError(f"the path {path!r} contains a null byte: remove it")
    return encoded


def unsigned(name: str, number: int, minimum: int = 0) -> int:
    """Returns `number`, after checking that it is an integer of at least `minimum` that fits in 64 bits."""
    number = operator.index(number)
    if not minimum <= number <= UNSIGNED_MAX:
        raise InvalidArgumentError(f"{name} is {number}: it must be at least {minimum} and less than 2**64")
    return number


def signed(name: str, number: int) -> int:
    """Returns `number`, after checking that it is an integer that fits in 64 bits with a sign."""
    try:
        number = operator.index(number)
    except TypeError:
        raise TypeError(f"{name} must be an int, not {type(number).__name__}") from None
    if not -(2**63) <= number < 2**63:
        raise InvalidArgumentError(f"{name} is {number}: it must be at least -2**63 and less than 2**63")
    return number


def seconds(name: str, duration: Duration) -> float:
    """Returns `duration` in seconds."""
    if isinstance(duration, timedelta):
        return duration.total_seconds()
    if not isinstance(duration, int | float):
        raise TypeError(f"{name} must be a number of seconds or a timedelta, not {type(duration).__name__}")
    return duration


def expiry_ms(ttl: Duration | None, expires_at: Time | None) -> int:
    """Returns the expiry time in milliseconds since 1970, or 0 if both arguments are None."""
    if ttl is not None:
        if expires_at is not None:
            raise InvalidArgumentError("both ttl and expires_at are set: pass only one of them")
        remaining = seconds("ttl", ttl)
        if not 0 < remaining < _EXPIRY_MAX_SECONDS:
            raise InvalidArgumentError(f"ttl is {ttl!r}: it must be positive and finite, or None for no expiry")
        expires_at = time.time() + remaining
    elif expires_at is None:
        return 0
    elif isinstance(expires_at, datetime):
        expires_at = expires_at.timestamp()
    elif not isinstance(expires_at, int | float):
        raise TypeError(f"expires_at must be a timestamp or a datetime, not {type(expires_at).__name__}")
    if not 0 <= expires_at <= _EXPIRY_MAX_SECONDS:
        raise InvalidArgumentError(f"the expiry time {expires_at} must be from 1970 to 9999, in seconds since 1970")
    return max(1, math.floor(expires_at * 1000 + 0.5))


def to_bytes(name: str, data: BytesLike) -> bytes:
    """Returns `data` as bytes. Unlike bytes(), it rejects a number or a list."""
    try:
        return memoryview(data).tobytes()
    except TypeError:
        raise TypeError(f"{name} must be bytes, bytearray or memoryview, not {type(data).__name__}") from None
