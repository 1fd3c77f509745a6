"""Makes a commit wait for as long as the engine's class Retries says.

The engine decides who may commit, but it can only say when to ask again. Many threads that ask that often would keep
the GIL from the one that they wait for. A loop that ends therefore asks for those that wait, and wakes them.
"""

import contextlib
import os
import queue
from collections.abc import Callable, Iterator

from . import _native
from ._errors import ClosedError

# A loop has priority from its fourth commit on. This number only avoids needless questions.
_CONFLICTS_WITH_PRIORITY = 3
# A commit asks again after this time even without a hand-over. Its priority lasts twice as long.
_PAUSE_SECONDS_MIN = 0.05

# The loops of all databases whose commits wait, oldest first. Each value ends the wait and returns True, if the loop
# may commit. Every use is a single operation, which the GIL makes atomic.
_waiters: dict["Retries", Callable[[], bool]] = {}
os.register_at_fork(after_in_child=_waiters.clear)


def _hand_over() -> None:
    """Wakes the first waiter with priority that may commit, which hands over again at its end, or else the others."""
    waiters = _waiters.copy().items()
    if not any(retries.has_priority and wake_if_free() for retries, wake_if_free in waiters):
        for retries, wake_if_free in waiters:
            if not retries.has_priority:
                wake_if_free()


class Retries:
    """Paces the attempts of one transaction."""

    def __init__(self) -> None:
        self._rule = _native.Retries()
        self._conflicts = 0

    @property
    def has_priority(self) -> bool:
        """Whether other loops may be waiting for this one."""
        return self._conflicts >= _CONFLICTS_WITH_PRIORITY

    def wait(self, transaction: _native.Transaction) -> None:
        """Blocks until `transaction` may commit."""
        if not self._rule.pause_before_commit(transaction, True):
            return
        # A finalizer may hand over in the middle of this thread's wait, which would deadlock with a threading.Event.
        woken: queue.SimpleQueue[None] = queue.SimpleQueue()
        with self._waiting(transaction, lambda: woken.put(None)):
            # The question is repeated at once, because the rival may have ended before the registration.
            while pause := self._rule.pause_before_commit(transaction, True):
                with contextlib.suppress(queue.Empty):
                    woken.get(timeout=max(pause, _PAUSE_SECONDS_MIN))

    async def wait_async(self, transaction: _native.Transaction) -> None:
        """Works like `wait`, but lets the event loop run."""
        import asyncio  # This import would slow down the start of every program that has no event loop.

        if not self._rule.pause_before_commit(transaction, False):
            return
        loop = asyncio.get_running_loop()
        woken = asyncio.Event()

        def wake() -> None:
            with contextlib.suppress(RuntimeError):  # The event loop has been closed, and has abandoned this task.
                loop.call_soon_threadsafe(woken.set)

        with self._waiting(transaction, wake):
            while pause := self._rule.pause_before_commit(transaction, False):
                timer = loop.call_later(max(pause, _PAUSE_SECONDS_MIN), woken.set)
                await woken.wait()
                timer.cancel()
                woken.clear()

    @contextlib.contextmanager
    def _waiting(self, transaction: _native.Transaction, wake: Callable[[], None]) -> Iterator[None]:
        """Lets other loops call `wake` during the block, if `transaction` may commit."""

        def wake_if_free() -> bool:
            with contextlib.suppress(ClosedError):  # The waiter asks again, and gets the error itself.
                if self._rule.pause_before_commit(transaction, False):
                    return False
            wake()
            return True

        _waiters[self] = wake_if_free
        try:
            yield
        finally:
            _waiters.pop(self, None)

    def pause_after_conflict(self) -> float:
        """Records a conflict, and returns the seconds to pause before the next attempt."""
        self._conflicts += 1
        return self._rule.pause_after_conflict()

    def close(self) -> None:
        """Ends the priority of the loop."""
        self._rule.reset()
        had_priority, self._conflicts = self.has_priority, 0
        if had_priority:
            _hand_over()
