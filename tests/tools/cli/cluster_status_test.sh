#!/bin/bash
# `beach cluster status` asks a node for JSON and for text, and the cluster's health can change
# between the two replies. The exit code must match the printed text, and --wait must keep waiting.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

# Runs `beach cluster status` against a mock node, whose first text is the only unhealthy reply.
status() {  # OPTION...
  PYTHONPATH=$root/tests/packages/released/server python3 -B - "$@" << 'END'
import socket, struct, subprocess, sys
from beachd import crc32c, unframe

listener = socket.create_server(("127.0.0.1", 0))
listener.settimeout(120)
address = f"127.0.0.1:{listener.getsockname()[1]}"
beach = subprocess.Popen(["beach", "--connect", address, "cluster", "status", *sys.argv[1:]])
stream = listener.accept()[0].makefile("rwb")
texts = [b"Not healthy"]
while head := stream.read(24):
    words, number, _, _ = unframe(head + stream.read(struct.unpack_from("<I", head, 4)[0]))
    if words == [b"BEACH.CLUSTER", b"STATUS"]:
        text = texts.pop() if texts else b"Healthy"
    else:
        text = b'{"healthy": true, "members": [{"voter": true}]}'
    payload = bytes([3, len(text)]) + text
    head = struct.pack("<4sIIII", b"\xbe\xac\x01\x00", len(payload), number, 0, crc32c(payload))
    stream.write(head + struct.pack("<I", crc32c(head)) + payload)
    stream.flush()
sys.exit(beach.wait())
END
}

check "without --wait, the exit code matches the text" "Not healthy <exit 1>" status
check "--wait outlasts an unhealthy text" "Healthy" status --wait 120
[ "$failures" = 0 ]
