#!/bin/bash
# Runs the README's example that kills the server, and compares the replies with its comments. The
# server gets free ports, and the test waits until it is ready instead of sleeping.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

steps=
while IFS= read -r -u 3 line; do
  case $line in
    "bin/beachd & sleep 1") start_beachd log ;;
    "redis-cli "*)
      read -r -a words <<< "${line%%#*}"
      check "$line" "${line##*# }" redis-cli --no-raw -p "$port" "${words[@]:1}"
      steps+=" ${words[1]}" ;;
    'kill -9 $!; wait $!') stop_beachd KILL || steps+=" exit-$?" ;;
    *) echo "FAILED: the test does not know the line: $line"; exit 1 ;;
  esac
done 3< <(sed -n '/^bin\/beachd &/,/^```/{/^```/!p}' "$root/README.md")
check "the example writes, kills and reads" " SET exit-137 GET" echo "$steps"

[ "$failures" -eq 0 ] || exit 1
