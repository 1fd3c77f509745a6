#!/bin/bash
# Tests that BeachDB's own commands open no way around rename-command.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
cli() { redis-cli -p "$port" "$@"; }
native() { beach --connect "127.0.0.1:$port" "$@"; }

for name in FLUSHALL flushdb DEL BEACH.DELRANGE; do
  start_beachd log --dir db --rename-command "$name" ""
  cli SET conch spiral > /dev/null
  check "without $name there is no BEACH.DELRANGE" "*unknown command*" cli BEACH.DELRANGE a z
  check "not in a script either" "*Unknown command*" cli EVAL "redis.call('beach.delrange', 'a', 'z')" 0
  check "nor a range delete in a batch" "*<exit *" native delete-range a z
  check "other commands work, and find the key" "*spiral*" cli BEACH.RANGE a z
  stop_beachd
done

start_beachd log --dir db --rename-command SCAN "" --rename-command RESTORE "" --rename-command CONFIG ""
for words in "BEACH.RANGE a z" "BEACH.OPEN a z" "BEACH.HISTORY conch" "BEACH.IMPORT conch 0 x"; do
  read -r -a command <<< "$words"
  check "the other rows of the table hold for $words" "*unknown command*" cli "${command[@]}"
done
check "and for HTTP" "*unknown command*" curl -sS "127.0.0.1:$http_port/v1/range"
check "maintenance works without CONFIG" OK cli BEACH.FLUSH
check "and so does a range delete" "" native delete-range a z

[ "$failures" -eq 0 ]
