#!/bin/bash
# Runs three beachd processes under faults, and checks the history of their clients (see README.md).
# BEACHDB_SEED selects the faults, and BEACHDB_SECONDS repeats rounds for that long.
# The arguments go to the program: -lasting 45s runs all lasting faults, and -strict the strict bound.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
seed=${BEACHDB_SEED:-1} seconds=${BEACHDB_SECONDS:-0}
program=$root/build/go/cluster_processes
PATH=$PATH:/usr/sbin:/sbin

# The namespaces end with this script, even if it is killed.
isolated=(unshare --net --mount --pid --fork --kill-child --mount-proc)
[ "$(id -u)" -eq 0 ] && "${isolated[@]}" true 2> /dev/null || isolated+=(--map-root-user)
if ! reason=$("${isolated[@]}" true 2>&1); then
  echo "skipped: this system does not allow namespaces: $reason"
  exit 0
fi
if [ ! -x "$program" ]; then
  echo "skipped: the checker is missing: run scripts/setup/build-go-program tests/cluster/processes"
  exit 0
fi

work=$(mktemp -d -p "${TEST_TMPDIR:-${TMPDIR:-/tmp}}")
trap 'rm -rf "$work"' EXIT
"${CC:-cc}" -O2 -shared -fPIC -o "$work/faults.so" "$root/tests/cluster/processes/preload/faults.c" -ldl
setpriv --pdeathsig KILL "${isolated[@]}" "$program" -beachd "${BEACHDB_BIN_DIR:-$root/bin}/beachd" \
  -library "$work/faults.so" -dir "$work" -seed "$seed" -seconds "$seconds" "$@" && exit

kept=$root/build/cluster-processes-failure
rm -rf "$kept"
cp -r "$work" "$kept"
tail -n 25 "$kept"/*.log
echo "The logs are in $kept. To repeat the faults, run: BEACHDB_SEED=$seed BEACHDB_SECONDS=$seconds $0 ${*@Q}"
exit 1
