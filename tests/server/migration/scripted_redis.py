"""Plays a Redis primary that replicates given bytes, for the modules that the installed Redis lacks."""

import contextlib
import socket
import threading
from pathlib import Path
from typing import Self

from harness.processes import NotReadyError
from harness.resp import read_value

REPLICATION_ID = "5" * 40


class ScriptedRedis:
    def __init__(self, path: Path, snapshot: bytes) -> None:
        self.socket = str(path)
        self.snapshots_sent = 0
        self._snapshot = snapshot
        self._lock = threading.Lock()  # It guards the stream and the replicas.
        self._stream = b""
        self._replicas: list[socket.socket] = []
        self._listener = socket.create_server(self.socket, family=socket.AF_UNIX)
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def replicate(self, commands: bytes) -> None:
        with self._lock:
            self._stream += commands
            for replica in self._replicas:
                with contextlib.suppress(OSError):  # The test may have killed this follower.
                    replica.sendall(commands)

    def info(self, field: str) -> str:
        return self._fields()[field]

    def _fields(self) -> dict[str, str]:
        offset = str(len(self._stream))
        return {
            "role": "master",
            "master_replid": REPLICATION_ID,
            "master_repl_offset": offset,
            "rdb_changes_since_last_save": offset,
        }

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=self._listener.accept()[:1], daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with client, client.makefile("rb") as requests, contextlib.suppress(NotReadyError, OSError):
            while words := [word.decode() for word in read_value(requests)]:
                if words[0] == "PSYNC":
                    self._add_replica(client, words[1], int(words[2]))
                elif words[0] == "INFO":
                    text = "".join(f"\r\n{name}:{value}" for name, value in self._fields().items()) + "\r\n"
                    client.sendall(f"${len(text)}\r\n{text}\r\n".encode())
                elif words[:2] != ["REPLCONF", "ACK"]:
                    client.sendall(b"+OK\r\n")

    def _add_replica(self, client: socket.socket, history: str, next_offset: int) -> None:
        with self._lock:
            if history == REPLICATION_ID:
                client.sendall(b"+CONTINUE\r\n" + self._stream[next_offset - 1 :])
            else:
                self.snapshots_sent += 1
                header = f"+FULLRESYNC {REPLICATION_ID} 0\r\n${len(self._snapshot)}\r\n"
                client.sendall(header.encode() + self._snapshot + self._stream)
            self._replicas.append(client)
