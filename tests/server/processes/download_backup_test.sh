#!/bin/bash
# Tests the backups that `beach backup create` stores in the format of an archive. The drill in
# tests/cluster/archive_drill makes two in a bucket.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
start_beachd log --dir served
remote() { beach --connect "127.0.0.1:$port" "$@"; }
cli() { redis-cli -h 127.0.0.1 -p "$port" "$@"; }
last_backup() { cli INFO all | tr -d '\r' | sed -n 's/^last_backup_time://p'; }
restored() {  # DIRECTORY [OPTION...]; restores a backup, and prints its records
  rm -rf restored
  beach backup restore "$1" restored "${@:2}" > /dev/null && beach --db restored export --format jsonl
}

# The table of these random values needs several requests.
head -c 3000000 /dev/urandom | base64 -w 2000 | nl -w 5 -n rz > records.tsv
remote load records.tsv > /dev/null
cli HSET shell conch spiral > /dev/null
remote compact > /dev/null
remote export --format jsonl > first.jsonl 2> /dev/null

mkdir -p other/logs && touch other/notes.txt other/logs/today
check "a directory with other files" "*neither empty (notes.txt)*<exit 2>" remote backup create other --download
check "a file" "*is not a directory*<exit 2>" remote backup create records.tsv --download
remote backup create "$work/repository" > /dev/null
check "a repository" "*neither empty*<exit 2>" remote backup create repository --download
check "without the flag, a path is the server's" \
  "*absolute path on the server's machine: add --download*<exit 2>" remote backup create backups
stop_beachd
start_beachd log --dir served

check "no backup yet" 0 last_backup
check "the first backup" "backup 1 in backups: *" remote backup create backups --download
check "sets the metric" "[1-9]*" last_backup
# Only the MANIFEST, CURRENT and IDENTITY are sent again.
check "the second is incremental" '{"id":2,*"new_files":3,*' remote backup create backups --download --json
cli SET whelk left-handed > /dev/null
check "the third" "backup 3 in backups: *" remote backup create backups --download
check_same "the first restores" cat first.jsonl == restored backups --id 1
check_same "the third restores" remote export --format jsonl == restored backups

cli CONFIG SET max-request-size 64kb > /dev/null
check "small replies" "backup 1 in small: *" remote backup create small --download
cli CONFIG SET max-request-size 128mb client-memory 1mb > /dev/null
check "little memory" "backup 1 in scarce: *" remote backup create scarce --download
cli CONFIG SET client-memory 1gb > /dev/null
for copy in small scarce; do
  check_same "$copy restores" remote export --format jsonl == restored "$copy"
done

stop_beachd
check "a stopped server leaves no checkpoint" "" find served -name 'backup-download-*'
check "--download needs a server" "*requires --connect*<exit 2>" beach --db served backup create backups --download
beach --db served put cowrie glossy
beach --db served compact > /dev/null
check "a closed database adds to the same backups" "backup 4 in *" beach --db served backup create backups
check "incrementally" '{"id":5,*"new_files":3,*' beach --db served backup create backups --json
check "prune" "removed 4 backups*" beach backup prune backups --keep 1
check "verify" "*all is well*" beach backup verify backups --temp-dir .
check_same "the last restores" beach --db served export --format jsonl == restored backups

# A damaged table must not become a backup.
start_beachd log --dir served
table=$(find served -name '*.sst' -size +1M | head -n 1)
printf 'damage' | dd of="$table" bs=1 seek=500000 conv=notrunc status=none
check "a damaged table" "*no backup was created*<exit 3>" remote backup create damaged --download
check "is not listed" '*"bases":\[\]*' beach backup list damaged --json
check "and is not counted" 0 last_backup

[ "$failures" -eq 0 ]
