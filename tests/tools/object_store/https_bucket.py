"""Runs a command while a bucket is served over HTTPS on loopback.

    https_bucket.py DIRECTORY CERTIFICATE KEY COMMAND...

The command gets the variables of the bucket `tidepool`, and HTTPS_PORT, with which it must build the endpoint.
"""

import ssl
import subprocess
import sys
import threading
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

from harness.faulty_proxy import FaultyProxy, ProxyServer
from harness.local_bucket import local_bucket
from harness.processes import free_port


def main(directory: str, certificate: str, key: str, *command: str) -> int:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    with local_bucket(Path(directory)) as bucket:
        proxy = FaultyProxy(free_port(), bucket.store.port, seed=1)
        proxy.resume()
        server = ProxyServer(proxy)
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        variables = bucket.environment() | {"HTTPS_PORT": str(proxy.port)}
        return subprocess.run(command, env=variables, check=False).returncode


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
