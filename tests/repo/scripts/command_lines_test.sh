#!/bin/bash
# Checks that the benchmarks and checks that start servers refuse a wrong command line, and name a
# missing program. No server is started.
set -uo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failures=0

expect() {  # CODE TEXT SCRIPT [ARGUMENT...]
  local output code=0
  output=$(BEACHDB_BIN_DIR=$work "$root/scripts/$3" "${@:4}" 2>&1) || code=$?
  [[ $code == "$1" && $output == *"$2"* ]] && return
  echo "FAILED: ${*:3} should exit with $1 and print '$2', but exited with $code: $output"
  failures=$((failures + 1))
}

for script in bench/bench-{archive,cluster,sharding,types}; do
  expect 0 "sections:" "$script" --help
  expect 2 "there is no section conch" "$script" conch
  expect 2 "must be at least 1" "$script" --rounds 0
done
for script in bench/bench-{archive,cluster,sharding,types} check/{application-drill,archive-drill,job-queue-failover,sharding-drill,undo-drill}; do
  expect 2 "cannot find $work/beachd" "$script" --beachd-options '--memory 1gb'
done
[ "$failures" -eq 0 ]
