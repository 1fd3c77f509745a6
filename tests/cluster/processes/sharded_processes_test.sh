#!/bin/bash
# Shards three beachd processes under load, adds a fourth, kills a leader, and checks the history of the
# clients (see ../sharding_drill/README.md). BEACHDB_SEED selects the clients' commands.
set -euo pipefail
cd "$(dirname "$0")/../../.."
if [ ! -x build/go/cluster_processes ]; then
  echo "skipped: the checker is missing: run scripts/setup/build-go-program tests/cluster/processes"
  exit 0
fi
export PYTHONPATH=tests/support
exec python3 -B tests/cluster/sharding_drill/short_drill.py "${BEACHDB_SEED:-1}"
