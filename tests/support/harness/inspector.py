"""Requests the routes of the inspector (docs/internals/http-inspector.md) from a server on loopback."""

import http.client
import json
import urllib.parse
from contextlib import closing
from typing import Any

from harness.processes import HOST, BenchError, NotReadyError


def inspect(http_port: int, route: str, **parameters: str | int) -> dict[str, Any]:
    """Returns the reply of a route. Raises NotReadyError for the status 503, and BenchError for other errors."""
    with closing(http.client.HTTPConnection(HOST, http_port, timeout=30)) as connection:
        connection.request("GET", f"/inspector/api/{route}?{urllib.parse.urlencode(parameters)}")
        response = connection.getresponse()
        reply: dict[str, Any] = json.loads(response.read())
    if response.status != http.HTTPStatus.OK:
        kind = NotReadyError if response.status == http.HTTPStatus.SERVICE_UNAVAILABLE else BenchError
        raise kind(f"the route {route} answered with status {response.status}: {reply}")
    return reply
