#!/bin/bash
# Tests the migration from and to a real Redis server. See README.md.
set -euo pipefail
cd "$(dirname "$0")"
export REDIS=${REDIS:-$PWD/../../../build/conda/clients/bin/redis-server}
[ -x "$REDIS" ] || { echo "skipped: redis-server is missing: make test-all installs it with micromamba"; exit 0; }
export VALKEY=${VALKEY:-$PWD/../../../build/conda/valkey-server/bin/valkey-server}
export PYTHONPATH=$PWD/../../support
# Debian's redis-py leaves a socket open after a refused connection.
exec /usr/bin/python3 -B -W ignore::ResourceWarning -m unittest discover --verbose "$@"
