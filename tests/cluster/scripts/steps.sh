#!/bin/bash
# Provides the checks of the tests that operate a cluster. Source scripts/lib/cluster.sh first.

step() { echo "${SECONDS}s: $*"; }
fail() {
  echo "FAILED: $*"
  tail -n 20 "${cluster_dir:?}"/node*.log
  exit 1
}
check() { [ "$2" = "$3" ] || fail "$1: expected '$2', found '$3'"; }  # WHAT EXPECTED FOUND
exits() {  # CODE PATTERN COMMAND...: checks the command's exit code and output.
  local status=0 said
  said=$("${@:3}" 2>&1) || status=$?
  [[ $status == "$1" && $said =~ $2 ]] ||
    fail "${*:3}: expected code $1 and /$2/, found code $status and: $said"
}
