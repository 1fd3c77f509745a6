"""Repeats a transaction until it commits without a conflict."""

import threading
from collections.abc import Callable, Iterator

from ._errors import ConflictError, InvalidArgumentError
from ._transaction import Transaction

# A thread that keeps committing to one key always has a head start on the threads that it has beaten, so plain
# retries could starve them. After this many conflicts, a loop therefore takes the priority lock of its database, and
# the other loops wait for that lock before each attempt. Db::Transact in C++ has the same rule.
_CONFLICTS_BEFORE_PRIORITY = 4
# The wait is limited, because the holder of the lock may be slow, or may itself be waiting for the other thread.
_PRIORITY_WAIT_SECONDS = 0.1


class Attempt:
    """One attempt of Database.attempts. It is a context manager that begins a transaction and returns it.

    The block must call the transaction's `commit` or `rollback`. If the commit conflicts, the rest of the block is
    skipped, and the loop continues with the next attempt. The loop also continues if the block catches the
    ConflictError. Any other exception rolls the transaction back and ends the loop.
    """

    def __init__(self, begin: Callable[[], Transaction], number: int, last: bool) -> None:
        self.number = number  # 1 for the first attempt
        self._begin = begin
        self._last = last
        self._transaction: Transaction | None = None
        self._retry = False

    def __enter__(self) -> Transaction:
        if self._transaction is not None:
            raise InvalidArgumentError("the attempt has already been used: take the next one from the loop")
        self._transaction = self._begin()
        self._transaction._blocks.enter()  # This block is the outermost one, so `with txn` inside it does not commit.
        return self._transaction

    def __exit__(self, exception_type: type[BaseException] | None, exception: object, traceback: object) -> bool:
        if self._transaction is None:
            raise InvalidArgumentError("the attempt has not begun: use it in a `with` statement")
        self._transaction._blocks.leave()
        # This method must not commit. It cannot tell whether `return` or `break` is leaving the block, and it cannot
        # stop them, so the caller would continue after a conflict as if the commit had succeeded.
        unfinished = not self._transaction._reader.ended()
        self._transaction.rollback()
        if unfinished and exception_type is None:
            raise InvalidArgumentError(
                "the block of the attempt ended without a commit, so nothing was written: call the transaction's "
                "commit() or rollback() inside the block"
            )
        # Only a conflict of this commit is a reason to run the block again, even if the block has caught the error.
        may_retry = exception is None or isinstance(exception, ConflictError)
        self._retry = may_retry and self._transaction._reader.conflicted()
        if self._retry and self._last:
            self._retry = False
            reason = "nothing was written" if exception is None else exception
            raise ConflictError(f"attempt {self.number} conflicted, and max_attempts allows no more: {reason}")
        return self._retry


def attempts(begin: Callable[[], Transaction], priority: threading.Lock, max_attempts: int) -> Iterator[Attempt]:
    """Yields attempts until one of them needs no retry. `begin` begins a transaction."""
    has_priority = False
    try:
        for number in range(1, max_attempts + 1):
            if number > _CONFLICTS_BEFORE_PRIORITY:
                has_priority = has_priority or priority.acquire(timeout=_PRIORITY_WAIT_SECONDS)
            elif priority.locked() and priority.acquire(timeout=_PRIORITY_WAIT_SECONDS):
                priority.release()
            attempt = Attempt(begin, number, last=number == max_attempts)
            try:
                yield attempt
            except GeneratorExit:
                # Python cannot raise this error in the caller, but prints it, so the loss is not silent.
                if attempt._retry:
                    raise ConflictError(
                        "the loop over attempts() was left after a conflict, so nothing was written: move `return` "
                        "or `break` into the `with` block, after commit(), or use transact()"
                    ) from None
                raise
            if attempt._transaction is None:
                raise InvalidArgumentError(
                    "the attempt was not used, so nothing was written: put `with attempt as txn:` inside the loop"
                )
            if not attempt._retry:
                return
    finally:
        if has_priority:
            priority.release()
