"""An HTTP proxy on loopback that counts the requests to an object store, and injects faults into them."""

import contextlib
import dataclasses
import http.client
import http.server
import random
import socket
import socketserver
import threading
import time
import urllib.parse
from collections import Counter

from harness.processes import HOST

# These faults answer in place of the store, with a status and an error code of S3.
ERRORS = {
    "slow-down": (503, "SlowDown"),
    "internal-error": (500, "InternalError"),
    "request-timeout": (400, "RequestTimeout"),
}
# "cut-request" drops the request, "cut-reply" the whole reply, and "cut-body" the second half of the reply.
# "damage-upload" changes one byte of an upload, which the store must notice.
ALL_FAULTS = (*ERRORS, "cut-request", "cut-reply", "cut-body", "damage-upload")
HEADERS_OF_ONE_HOP = ("connection", "expect", "keep-alive", "transfer-encoding")


@dataclasses.dataclass(frozen=True)
class Faults:
    """Describes what the proxy does to the requests. By default, it only forwards them."""

    rate: float = 0.0  # the share of the requests that fail
    kinds: tuple[str, ...] = ALL_FAULTS
    in_a_row_max: int = 2  # A request that has failed so many times is forwarded, so that retries succeed.
    delay_seconds: float = 0.0  # Each request waits for a random time up to this one.


class FaultyProxy:
    """Forwards `port` to `store_port`. All methods are thread-safe, except for start and stop."""

    def __init__(self, port: int, store_port: int, seed: int) -> None:
        self.port = port
        self.store_port = store_port
        self._lock = threading.Lock()
        self._random = random.Random(seed)
        self._faults = Faults()
        self._requests: Counter[str] = Counter()
        self._downloaded = 0
        self._injected: Counter[str] = Counter()
        self._failures_in_a_row: Counter[str] = Counter()
        self._running = threading.Event()
        self._server: ProxyServer | None = None

    def start(self) -> None:
        """Starts listening, or ends the outage that stop has begun."""
        self._running.set()
        self._server = ProxyServer(self)
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self) -> None:
        """Cuts all connections and refuses new ones, like a store that is down."""
        if self._server is not None:
            self._server.stop()
            self._server = None
        self._running.set()

    def pause(self) -> None:
        """Holds all new requests without an answer until resume, like a store that hangs."""
        self._running.clear()

    def resume(self) -> None:
        """Forwards the held requests, even those whose clients have given up."""
        self._running.set()

    def set_faults(self, faults: Faults) -> None:
        with self._lock:
            self._faults = faults

    def requests(self) -> Counter[str]:
        """Returns the number of requests so far, by kind: PUT, GET, LIST and DELETE."""
        with self._lock:
            return self._requests.copy()

    def downloaded(self) -> int:
        """Returns the bytes in the bodies of the store's replies so far."""
        with self._lock:
            return self._downloaded

    def count_download(self, size: int) -> None:
        with self._lock:
            self._downloaded += size

    def injected(self) -> Counter[str]:
        """Returns the number of faults so far, by kind."""
        with self._lock:
            return self._injected.copy()

    def admit(self, method: str, target: str, body_bytes: int) -> str | None:
        """Counts and delays a request. Returns the fault to inject, if there is one."""
        request = f"{method} {target}"
        listing = "list-type" in urllib.parse.parse_qs(target.partition("?")[2])
        fault = None
        with self._lock:
            faults = self._faults
            self._requests["LIST" if listing else method] += 1
            kinds = [kind for kind in faults.kinds if body_bytes > 0 or kind != "damage-upload"]
            if kinds and self._failures_in_a_row[request] < faults.in_a_row_max and self._random.random() < faults.rate:
                fault = self._random.choice(kinds)
                self._injected[fault] += 1
                self._failures_in_a_row[request] += 1
            else:
                self._failures_in_a_row.pop(request, None)
            delay = self._random.random() * faults.delay_seconds
        self._running.wait()
        time.sleep(delay)
        return fault


class ProxyServer(socketserver.ThreadingTCPServer):
    """Accepts the connections of one FaultyProxy, between its start and its stop."""

    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, proxy: FaultyProxy) -> None:
        super().__init__((HOST, proxy.port), ProxyConnection)
        self.proxy = proxy
        self.connections: set[socket.socket] = set()
        self.stopped = False

    def stop(self) -> None:
        self.stopped = True
        self.shutdown()
        self.server_close()
        for connection in self.connections.copy():
            with contextlib.suppress(OSError):  # The client may have closed it already.
                connection.shutdown(socket.SHUT_RDWR)


class ProxyConnection(http.server.BaseHTTPRequestHandler):
    """Serves one client, over one connection to the store."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: ProxyServer

    def handle(self) -> None:
        self.store = http.client.HTTPConnection(HOST, self.server.proxy.store_port, timeout=120)
        self.server.connections.add(self.connection)
        # A client or a store that goes away only ends this connection.
        with contextlib.suppress(OSError, http.client.HTTPException):
            super().handle()
        self.server.connections.discard(self.connection)
        self.store.close()

    def log_message(self, format: str, *args: object) -> None:
        """Keeps the requests out of the test's output."""

    def relay(self) -> None:
        size = int(self.headers.get("Content-Length", "0"))
        body = self.rfile.read(size)
        fault = self.server.proxy.admit(self.command, self.path, size)
        if fault == "cut-request" or len(body) < size or self.server.stopped:
            self.close_connection = True
            return
        if fault == "damage-upload":
            body = bytes([body[0] ^ 1]) + body[1:]
        if fault is not None and fault in ERRORS:
            status, code = ERRORS[fault]
            text = f"<Error><Code>{code}</Code><Message>The proxy injected this error.</Message></Error>"
            reply = encode_reply(status, [("Content-Type", "application/xml")], text.encode())
        else:
            reply = self.ask_store(body)
        if fault in ("cut-reply", "cut-body"):
            self.close_connection = True
            body_bytes = len(reply.partition(b"\r\n\r\n")[2])
            reply = reply[: len(reply) - (body_bytes + 1) // 2] if fault == "cut-body" and body_bytes else b""
        self.wfile.write(reply)

    def ask_store(self, body: bytes) -> bytes:
        """Forwards the request with its own Host header, which the signature covers. Returns the reply."""
        self.store.putrequest(self.command, self.path, skip_host=True, skip_accept_encoding=True)
        for name, value in self.headers.items():
            if name.lower() not in HEADERS_OF_ONE_HOP:
                self.store.putheader(name, value)
        self.store.endheaders()
        # The store may refuse a large upload and close before its end. Its reply can still be read.
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            self.store.send(body)
        response = self.store.getresponse()
        content = response.read()
        self.server.proxy.count_download(len(content))
        reply = encode_reply(response.status, response.getheaders(), content)
        if body and response.status >= 300:
            self.store.close()  # The store may not have read the whole upload.
        return reply

    def do_GET(self) -> None:
        self.relay()

    def do_PUT(self) -> None:
        self.relay()

    def do_DELETE(self) -> None:
        self.relay()


def encode_reply(status: int, headers: list[tuple[str, str]], body: bytes) -> bytes:
    lines = [f"HTTP/1.1 {status} {http.client.responses.get(status, 'Unknown')}", f"Content-Length: {len(body)}"]
    for name, value in headers:
        if name.lower() not in (*HEADERS_OF_ONE_HOP, "content-length"):
            lines.append(f"{name}: {value}")
    return ("\r\n".join(lines) + "\r\n\r\n").encode("latin-1") + body
