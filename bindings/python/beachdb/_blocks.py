"""Decides which `with` block ends a batch, a snapshot or a transaction."""

import threading

from ._errors import InvalidArgumentError


class Blocks:
    """Counts the open `with` blocks of a batch, a snapshot or a transaction. It is thread-safe.

    The results of the method `keyspace` share the counter of their owner, but their own blocks do not count.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._open = 0

    def enter(self) -> None:
        """Records the start of a block."""
        with self._lock:
            self._open += 1

    def leave(self) -> bool:
        """Records the end of a block, and returns whether it was the outermost one."""
        with self._lock:
            self._open -= 1
            return self._open == 0

    def require_open(self, owner: str) -> None:
        """Raises InvalidArgumentError if no block is open. `owner` is "batch" or "transaction".

        Without this check, `with db.batch().keyspace("a")` would silently write nothing.
        """
        if self._open == 0:
            raise InvalidArgumentError(
                f"a `with` block on the result of keyspace() does not commit the {owner}: put it inside a `with` "
                f"block on the {owner} itself, or use the result without `with` and call commit()"
            )
