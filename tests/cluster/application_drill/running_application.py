"""Supervises the processes of one application, sends it requests, and checks its results."""

import http.client
import itertools
import os
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

from harness.processes import HOST, NotReadyError, Process, await_result, free_port

USERS = 2
REQUESTS_PER_PHASE = 20
PAUSE_SECONDS = 0.02
REQUEST_SECONDS = 10
# Celery looks for the tasks of a disconnected worker only every 100 seconds.
RECOVERY_SECONDS = 150


@dataclass(frozen=True)
class Application:
    program: Sequence[str]
    roles: Sequence[str]  # Each is the argument of one process. The role "work" runs the jobs.
    directives: str  # The application's part of redis.conf.
    needs_modules: bool = False


class RunningApplication:
    """`POST /N` gives the application a piece of work. Once it is done, `GET /N` must return "result N"."""

    def __init__(self, application: Application, directory: Path, settings: Mapping[str, str]) -> None:
        self.acknowledged: set[int] = set()
        self._failed_requests = 0
        self._port = free_port()
        self._numbers = itertools.count()
        environment = {**os.environ, **settings, "HTTP_PORT": str(self._port)}
        self._processes = {
            role: Process([*application.program, role], directory / f"{role}.log", environment, directory)
            for role in application.roles
        }

    def start(self) -> None:
        for process in self._processes.values():
            process.start()

    def kill(self) -> None:
        for process in self._processes.values():
            process.kill()

    @contextmanager
    def under_load(self) -> Iterator[None]:
        """Sends requests during the block, and waits for some to succeed before and after it."""
        stop = threading.Event()
        users = [threading.Thread(target=self._send_requests, args=[stop]) for _ in range(USERS)]
        for user in users:
            user.start()
        try:
            self.await_acknowledgements()
            yield
            self.await_acknowledgements()
        finally:
            stop.set()
            for user in users:
                user.join()

    @contextmanager
    def with_backlog(self) -> Iterator[None]:
        """Stops the worker for the duration of the block, so that new jobs wait in the server."""
        worker = self._processes.get("work")
        if worker:
            worker.stop()
        yield
        if worker:
            worker.start()

    def await_acknowledgements(self) -> None:
        wanted = len(self.acknowledged) + REQUESTS_PER_PHASE
        self._await(lambda: "" if len(self.acknowledged) >= wanted else "the application accepts no requests")

    def repeat_until_requests_fail(self, action: Callable[[], None]) -> None:
        wanted = self._failed_requests + USERS

        def find_problem() -> str:
            action()
            return "" if self._failed_requests >= wanted else "no request fails"

        self._await(find_problem)

    def await_results(self) -> None:
        """Waits until the application has returned the right result of every acknowledged request."""
        unchecked = sorted(self.acknowledged, reverse=True)

        def find_problem() -> str:
            while unchecked:
                _, text = self._request("GET", unchecked[-1])
                if text != f"result {unchecked[-1]}":
                    return f"the acknowledged request {unchecked[-1]} has the result {text!r:.300}"
                unchecked.pop()
            return ""

        self._await(find_problem)

    def _await(self, find_problem: Callable[[], str]) -> None:
        """Waits until there is no problem. Like a supervisor, it restarts the processes that exit meanwhile."""

        def attempt() -> None:
            for process in self._processes.values():
                if process.has_exited:
                    process.start()
            if problem := find_problem():
                raise NotReadyError(problem)

        await_result(attempt, [], RECOVERY_SECONDS, pause=0.1)

    def _send_requests(self, stop: threading.Event) -> None:
        while not stop.wait(PAUSE_SECONDS):
            number = next(self._numbers)
            if self._request("POST", number)[0]:
                self.acknowledged.add(number)
            else:
                self._failed_requests += 1

    def _request(self, method: str, number: int) -> tuple[bool, str]:
        """Returns whether the request has succeeded, and the response or the error."""
        try:
            with closing(http.client.HTTPConnection(HOST, self._port, timeout=REQUEST_SECONDS)) as connection:
                connection.request(method, f"/{number}")
                response = connection.getresponse()
                return response.status == http.HTTPStatus.OK, response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return False, repr(error)
