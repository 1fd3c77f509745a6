"""Repeats a transaction until it commits without a conflict."""

import time
from collections.abc import AsyncIterator, Callable, Generator, Iterator
from contextlib import closing

from ._errors import ConflictError, InvalidArgumentError
from ._retries import Retries
from ._transaction import Transaction

# Begins a transaction whose commit pauses as the argument decides.
_Begin = Callable[[Retries], Transaction]


class Attempt:
    """One attempt of `attempts` or `attempts_async`. It is a context manager that begins a transaction and returns it.

    The block must call the transaction's `commit`, `commit_async` or `rollback`. If the commit conflicts, the rest of
    the block is skipped, and the loop continues with the next attempt. The loop also continues if the block catches
    the ConflictError. Any other exception rolls the transaction back and ends the loop.
    """

    def __init__(self, begin: _Begin, retries: Retries, number: int, last: bool) -> None:
        self.number = number  # 1 for the first attempt
        self._begin = begin
        self._retries = retries
        self._last = last
        self._transaction: Transaction | None = None
        self._retry = False

    def __enter__(self) -> Transaction:
        if self._transaction is not None:
            raise InvalidArgumentError("the attempt has already been used: take the next one from the loop")
        self._transaction = self._begin(self._retries)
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
        # Only a conflict of this commit is a reason to run the block again, even if the block has caught the error.
        may_retry = exception is None or isinstance(exception, ConflictError)
        conflicted = may_retry and self._transaction._reader.conflicted()
        self._retry = conflicted and not self._last
        if not self._retry:
            # The loop cannot do this, because it learns of a `return` or an exception only when it is finalized.
            self._retries.close()
        if unfinished and exception_type is None:
            raise InvalidArgumentError(
                "the block of the attempt ended without a commit, so nothing was written: call the transaction's "
                "commit() or rollback() inside the block, or await its commit_async()"
            )
        if conflicted and self._last:
            reason = "nothing was written" if exception is None else exception
            raise ConflictError(f"attempt {self.number} conflicted, and max_attempts allows no more: {reason}")
        return self._retry

    async def __aenter__(self) -> Transaction:
        return self.__enter__()

    async def __aexit__(self, exception_type: type[BaseException] | None, exception: object, traceback: object) -> bool:
        return self.__exit__(exception_type, exception, traceback)


def _attempts_and_pauses(begin: _Begin, max_attempts: int) -> Generator[tuple[Attempt, float], None, None]:
    """Yields attempts until one of them needs no retry, each with the seconds to pause before it."""
    retries = Retries()
    for number in range(1, max_attempts + 1):
        attempt = Attempt(begin, retries, number, last=number == max_attempts)
        try:
            yield attempt, retries.pause_after_conflict() if number > 1 else 0
        except GeneratorExit:
            retries.close()
            # Python cannot raise this error in the caller, but prints it, so the loss is not silent.
            if attempt._retry:
                raise ConflictError(
                    "the loop over the attempts was left after a conflict, so nothing was written: move `return` or "
                    "`break` into the `with` block, after the commit, or use transact() or transact_async()"
                ) from None
            raise
        if attempt._transaction is None:
            raise InvalidArgumentError(
                "the attempt was not used, so nothing was written: put `with attempt as txn:` inside the loop"
            )
        if not attempt._retry:
            return


def attempts(begin: _Begin, max_attempts: int) -> Iterator[Attempt]:
    """Yields attempts until one of them needs no retry, and sleeps between them."""
    with closing(_attempts_and_pauses(begin, max_attempts)) as steps:
        for attempt, pause in steps:
            if pause:
                time.sleep(pause)
            yield attempt


class AsyncAttempts(AsyncIterator[Attempt]):
    """Works like `attempts`, but lets the event loop run during the pauses.

    This is no asynchronous generator, because the event loop would need a task to finalize one after a `return`.
    """

    def __init__(self, begin: _Begin, max_attempts: int) -> None:
        self._steps = _attempts_and_pauses(begin, max_attempts)

    async def __anext__(self) -> Attempt:
        import asyncio  # This import would slow down the start of every program that has no event loop.

        for attempt, pause in self._steps:
            if pause:
                await asyncio.sleep(pause)
            return attempt
        raise StopAsyncIteration
