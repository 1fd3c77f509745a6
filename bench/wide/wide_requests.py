"""Turns the template of a row into requests, and sends them from many connections.

A template has commands that are separated by " ; ", and these fields:

    {i}        the number of the request
    {div:N}    that number divided by N
    {mod:N}    the remainder of that division
    {any:N}    a random number below N
    {same:N}   a random number below N, which is the same throughout the request
    {text:N}   N random characters
"""

import random
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice

from harness.resp import Client, encode


@dataclass(frozen=True)
class Field:
    value_for: Callable[[int], int | str]

    def __format__(self, size: str) -> str:
        return str(self.value_for(int(size or 0)))


@dataclass(frozen=True)
class Batch:
    """The commands that one connection sends at once."""

    data: bytes
    commands: int


def requests_of(template: str, seed: int) -> Iterator[list[bytes]]:
    """Yields the encoded commands of each request, without end."""
    rng = random.Random(seed)
    number, fraction = 0, 0.0
    fields = {
        "i": Field(lambda _: number),
        "div": Field(lambda size: number // size),
        "mod": Field(lambda size: number % size),
        "any": Field(lambda size: int(rng.random() * size)),
        "same": Field(lambda size: int(fraction * size)),
        "text": Field(lambda size: rng.randbytes(size // 2).hex()),
    }
    while True:
        fraction = rng.random()
        yield [encode(*command.split()) for command in template.format_map(fields).split(" ; ")]
        number += 1


def take_batches(requests: Iterator[list[bytes]], count: int, depth: int) -> list[Batch]:
    batches = []
    for _ in range(count):
        commands = [command for request in islice(requests, depth) for command in request]
        batches.append(Batch(b"".join(commands), len(commands)))
    return batches


def exchange(clients: Sequence[Client], batches: Sequence[Batch]) -> None:
    """Sends the batches through the clients in turn. Each has one batch in flight. Raises an error for any refusal."""
    unanswered = [0] * len(clients)
    for number, batch in enumerate(batches):
        turn = number % len(clients)
        clients[turn].receive(unanswered[turn])
        clients[turn].send(batch.data)
        unanswered[turn] = batch.commands
    for client, replies in zip(clients, unanswered, strict=True):
        client.receive(replies)
