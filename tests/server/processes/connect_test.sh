#!/bin/bash
# Tests that the commands of beach print the same output with --connect as with --db.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
start_beachd log --dir served
remote() { beach --connect "127.0.0.1:$port" "$@"; }

seq 3000 | sed 's/.*/key&\tvalue &/' > records.tsv
echo '{"key":"tide","value":"low","expires_at":4000000001,"expires_at_ms":4000000000123}' > ends.jsonl
# The first TTL in milliseconds starts a new memtable. A new server has already stored its options,
# so a write before it gives the directory two tables as well.
cat > commands << 'END'
put conch first
delete conch
load ends.jsonl
load records.tsv
put conch spiral --if-absent
put conch round --if-absent
get conch
get whelk
delete key1 key2
delete-range --prefix key2
scan --from key9 --reverse --limit 3 --json
count
flush
export --format jsonl
END
beach --db local repl < commands > local.out 2> /dev/null || true
remote_repl() { remote repl < commands || [ $? -eq 1 ]; }  # one key is absent, one condition fails
check_same "the same answers" cat local.out == remote_repl
check "with every millisecond" "$(cat ends.jsonl)" tail -n 1 local.out
check "a condition that does not hold" "*conch*<exit 1>" remote put conch x --if-equals round
check "another database" "0 records*" remote --select 1 count
table=$(cd served && printf '%s\n' *.sst | tail -n 1)
labels() { "$@" | cut -d : -f 1; }
for verb in "tree" "events" "why $table" "history conch" "verify --deep"; do
  # shellcheck disable=SC2086  # a command with its arguments
  check_same "$verb" labels beach --db served $verb == labels remote $verb
done
check "explain get" "*$table*" remote explain get conch
check "explain scan" '*"records":2,*' remote explain scan --limit 2 --json
check "stats" '{*"wal_syncs":[1-9]*' remote stats --json
check "compact" "compacted: 2 files*" remote compact
remote export --format batches | beach --db exported load - --format batches > /dev/null
remote checkpoint "$work/checkpoint" > /dev/null
check "backup" "backup 1 in *" remote backup create "$work/backups"
beach backup restore backups restored > /dev/null
for copy in exported checkpoint restored; do
  check_same "$copy is the same" beach --db local scan --json == beach --db "$copy" scan --json
done
LC_ALL=C sort records.tsv > sorted.tsv
check "--sorted wants order" "*nothing was loaded; records.tsv:10: *<exit 2>" remote --select 2 load records.tsv --sorted
redis-cli -p "$port" CONFIG SET max-request-size 32kb > /dev/null
check "and one request" "*nothing was loaded; *leave out --sorted*<exit 2>" remote --select 2 load sorted.tsv --sorted
redis-cli -p "$port" CONFIG SET max-request-size 128mb > /dev/null
check "or stores nothing" "0 records*" remote --select 2 count
check "--sorted" "loaded 3,000 records*" remote --select 2 load sorted.tsv --sorted
check_same "stores all" cat sorted.tsv == remote --select 2 export --format tsv
sed '2001s/\t/ /' records.tsv > flawed.tsv
check "--resume stops" "*2,000 records before it committed*<exit 2>" remote --select 3 load flawed.tsv --resume
check "skips nothing elsewhere" "loaded 3,000 records*" remote --select 4 load records.tsv --resume
check "goes on" "loaded 1,000 records*resuming after 2,000*" remote --select 3 load records.tsv --resume
check "and leaves no file" "" find . -name 'LOAD.position*'
head -c 2000000 /dev/zero | redis-cli -p "$port" -x SET large > /dev/null
check "value tables count as files" "*-> 2 files*" remote compact
check "and are in the statistics" "*value tables: 1 of*" remote stats
check "and in the tree" "*and 1 value table*" remote tree
check "--read-only holds" "*<exit 2>" remote --read-only put a b
check "one of the two" "*--connect excludes --db*<exit 2>" remote --db local get conch
stop_beachd
check "no server" "*<exit 4>" beach --connect ./nobody get conch

[ "$failures" -eq 0 ]
