#!/bin/bash
# Runs the main job of `make run` with this build, in a directory that an earlier run left behind.
set -euo pipefail
cd "$(dirname "$0")/../../.."

grep -q '100 of 100 writes were recovered' <<< "$(scripts/demo/first-result)" ||
  { echo "the first result is missing" >&2; exit 1; }
grep -q 'the key is: spiral' <<< "$(scripts/demo/first-server)" ||
  { echo "the server has not answered" >&2; exit 1; }

folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
mkdir "$folder/run"
touch "$folder/run/.made-by-main-job" "$folder/run/left-behind"
out=$(scripts/demo/main-job "$folder/run")
grep -q 'All checks passed' <<< "$out" || { echo "$out" >&2; exit 1; }
grep -qE 'failover: .* [0-9]+ ms' <<< "$out" || { echo "it printed no failover time" >&2; exit 1; }
grep -q 'undo: every other key' <<< "$out" || { echo "it undid no accident" >&2; exit 1; }
if grep -q $'\e' <<< "$out"; then echo "colours in a pipe" >&2; exit 1; fi
if [ -e "$folder/run/left-behind" ]; then echo "it did not begin afresh" >&2; exit 1; fi

# The job must not touch a directory that it did not create.
mkdir "$folder/precious"
touch "$folder/precious/file"
if scripts/demo/main-job "$folder/precious" > /dev/null 2>&1; then
  echo "it took over a folder of somebody else" >&2
  exit 1
fi
[ -e "$folder/precious/file" ]
