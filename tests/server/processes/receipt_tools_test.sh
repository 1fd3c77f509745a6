#!/bin/bash
# Tests that exports omit the receipts of job queues, and that backups and the archive keep them.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

ask() { redis-cli -p "$port" "$@"; }
remote() { beach --connect "127.0.0.1:$port" "$@"; }
note="*the jobs of 2 open receipts are not exported*"

start_beachd log --dir db --archive archive --job-queues key:q --job-queues-trust-close no --job-queues-hold 10m
await_line log 'has base 1'
check "three jobs" 3 ask RPUSH q first second third
check "an export without receipts has no note" "exported 1 record*" remote export before.jsonl
check "a pop" first ask LPOP q
check "another pop" second ask LPOP q
check "receipts are no keys" 1 ask DBSIZE
check "the server verifies them" "all is well*" remote verify --deep
for format in jsonl rdb; do
  check "an export from the server as $format is refused" "$note--force*<exit 2>" remote export "remote.$format"
  check "unless it is forced" "$note exported 1 record*" remote export "remote.$format" --force
done
check "an export of other keys needs no consent" "exported 0 records*" remote export prefix.jsonl --prefix user:
check "nor does one of another database" "exported 0 records*" remote --select 1 export other.jsonl
check "unlike one of the queue" "$note--force*<exit 2>" remote --select 0 export queue.jsonl --prefix q
check "other keys of the directory" "exported 0 records*" beach --db db export before-q.jsonl --to q
check "the queue in the directory" "$note--force*<exit 2>" beach --db db export queue.jsonl --from q
check "SYNC logs their number" "*omits the jobs of 2 open receipts*" cat log
remote backup create "$work/repository" > /dev/null
stop_beachd

for format in jsonl batches rdb; do
  check "an export of the directory as $format is refused" "$note--force*<exit 2>" beach --db db export "local.$format"
  check "unless it is forced" "$note exported 1 record*" beach --db db export "local.$format" --force
  beach --db "$format" load "local.$format" > /dev/null
  check "it has only the waiting job" "q  (list of 1 element) third" beach --db "$format" scan
done
check "diff ignores receipts" "*" beach diff db jsonl
check_same "a scan hides them" beach --db db scan --reverse == beach --db jsonl scan
check "verify" "all is well*" beach --db db verify --deep
counter=$'\xff\xffq'
check "a scan of their prefix shows them" "ffff71?c00000000000000002 ffff71*" beach --db db scan --prefix "$counter" --format hex
check "the counter is no collection" "*marked put of 9 bytes*" beach --db db history "$counter"
beach salvage db salvaged > /dev/null
check_same "salvage keeps them" beach --db db scan --prefix "$counter" == beach --db salvaged scan --prefix "$counter"

printf '\xff\xffq\tmine\n\xff\xffquestion\tmine\n' | beach --db embedded load - --format tsv > /dev/null
check "a program's own keys are no receipts" "exported 2 records*" beach --db embedded export embedded.jsonl

for source in repository archive; do
  beach backup restore "$source" "from-$source" > /dev/null
  start_beachd log --dir "from-$source"
  check "the restore keeps the stored options" "job-queues-hold 10m" ask CONFIG GET job-queues-hold
  ask CONFIG SET job-queues-hold 1s > /dev/null
  await_line log 'returned the jobs of 2 unconfirmed receipts'
  check "the jobs return after a restore from the $source" "first second third" ask LRANGE q 0 -1
  stop_beachd
done

[ "$failures" -eq 0 ]
