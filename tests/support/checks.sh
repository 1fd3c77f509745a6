#!/bin/bash
# Test scripts source this file. It gives them a private working directory, the
# programs in $BEACHDB_BIN_DIR, the functions of scripts/lib/beachd.sh, and these two checks:
#
#   check WHAT PATTERN COMMAND...   the output, plus "<exit N>" after a failure, matches PATTERN.
#   check_same WHAT FIRST... == SECOND...
#                                   both commands succeed and print the same bytes, at least one.
#                                   Use it in place of `diff <(a) <(b)`, which ignores exit codes.
#                                   Write a pipeline as a function, and a file as `cat FILE`.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=scripts/lib/beachd.sh
. "$root/scripts/lib/beachd.sh"
work=$(mktemp -d)
trap 'stop_beachd KILL || true; rm -rf "$work"' EXIT
cd "$work"
export PATH=$BEACHDB_BIN_DIR:$root/build/promtool:$PATH no_proxy='*'

failures=0
check() {
  local found
  found=$("${@:3}" 2>&1 || echo "<exit $?>")
  found=${found//$'\n'/ }
  # shellcheck disable=SC2053  # it is a pattern
  if [[ $found == $2 && ($found != *"<exit "* || $2 == *"<exit "*) ]]; then
    echo "ok: $1"
  else
    printf 'FAILED: %s\n  expected: %s\n  found:    %s\n' "$1" "$2" "$found"
    failures=$((failures + 1))
  fi
}

check_same() { check "$1" "" same_output "${@:2}"; }

same_output() {  # FIRST... == SECOND...
  local first=()
  while [ "${1?expected == between the two commands}" != == ]; do
    first+=("$1")
    shift
  done
  shift
  output_into "$work/same.first" "${first[@]}" && output_into "$work/same.second" "$@" &&
    diff "$work/same.first" "$work/same.second"
}

output_into() {  # FILE COMMAND...; fails with the reason if the command fails or prints nothing
  "${@:2}" > "$1" 2> "$1.err" || { echo "'${*:2}' exited with $?: $(cat "$1.err")"; return 1; }
  [ -s "$1" ] || { echo "'${*:2}' printed nothing"; return 1; }
}
