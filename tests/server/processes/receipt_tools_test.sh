#!/bin/bash
# Tests that exports have the jobs of open receipts, and that backups and the archive keep the receipts.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

ask() { redis-cli -p "$port" "$@"; }
remote() { beach --connect "127.0.0.1:$port" "$@"; }
# Loads an export, and prints its keys.
loaded() { beach --db "loaded-$1" load "$1" > /dev/null && beach --db "loaded-$1" scan; }
queues="q  (list of 3 elements) first, second, third r  (list of 1 element) last"

start_beachd log --dir db --archive archive --job-queues key:q --job-queues key:r --job-queues-trust-close no --job-queues-hold 10m
await_line log 'has base 1'
check "three jobs" 3 ask RPUSH q first second third
check "a pop" first ask LPOP q
check "another pop" second ask LPOP q
check "a pop that empties its queue" "1 last" eval 'ask RPUSH r last; ask RPOP r'
check "receipts are no keys" 1 ask DBSIZE
check "the server verifies them" "all is well*" remote verify --deep
for format in jsonl batches rdb; do
  check "an export from the server as $format" "exported 2 records*" remote export "remote.$format"
  check "it has all jobs" "$queues" loaded "remote.$format"
done
redis-cli -p "$port" --rdb sync.rdb &> /dev/null
check "so does the file of redis-cli" "$queues" loaded sync.rdb
check "an export of other keys" "exported 0 records*" remote export prefix.jsonl --prefix user: --force
check "an export of another database" "exported 0 records*" remote --select 1 export other.jsonl
check "an export of the empty queue" "exported 1 record*" remote --select 0 export queue.jsonl --prefix r
check "TSV cannot hold its jobs" "*the key 'r' holds a list*<exit 2>" remote export queue.tsv --prefix r
check "other keys of the directory" "exported 0 records*" beach --db db export before-q.jsonl --to q
check "the empty queue in the directory" "exported 1 record*" beach --db db export local-queue.jsonl --from r
remote backup create "$work/repository" > /dev/null
stop_beachd

for format in jsonl batches rdb; do
  check "an export of the directory as $format" "exported 2 records*" beach --db db export "local.$format"
  check "it has all jobs" "$queues" loaded "local.$format"
done
beach --db plain load - --format jsonl <<< '{"key":"q","type":"list","elements":["third"]}' > /dev/null
check "diff ignores receipts" "*" beach diff db plain
check_same "a scan hides them" beach --db db scan --reverse == beach --db plain scan
check "verify" "all is well*" beach --db db verify --deep
counter=$'\xff\xffq'
check "a scan of their prefix shows them" "ffff71?c00000000000000003 ffff71*" beach --db db scan --prefix "$counter" --format hex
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
