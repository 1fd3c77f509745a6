#!/bin/bash
# Imports databases that the real RocksDB, LevelDB and LMDB have written. Each one must either
# arrive exactly, or be refused with its cause, and no source may change.
set -euo pipefail
importer=$BEACHDB_BIN_DIR/beach_import
samples=$BEACHDB_BUILD_DIR/import_samples
[ -x "$samples" ] || { echo "skipped: RocksDB, LevelDB or LMDB is not installed"; exit 0; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/sources"
"$samples" "$work/sources"
cd "$work/sources"
target=$work/target
failures=0

failed() {
  printf 'FAILED: %s\n%s\n' "$1" "$(cat "$work/said")"
  failures=$((failures + 1))
}
run() {  # runs a command with the target as its last argument, and sets $status
  status=0
  "$@" "$target" > "$work/said" 2>&1 || status=$?
}
said() { grep -qF -e "$1" "$work/said" || failed "expected the message '$1'"; }
imports() {  # RECORDS ARGUMENT...
  run "$importer" "${@:2}"
  if [ "$status" -ne 0 ] || [ -e "$target.importing" ] ||
    ! "$BEACHDB_BIN_DIR/beach" --db "$target" scan --format tsv | cmp -s - <(printf '%b\n' "$1"); then
    failed "${*:2} was not imported exactly"
  fi
  rm -rf "$work/previous"
  [ ! -e "$target" ] || mv "$target" "$work/previous"
}
was_refused() {  # CODE MESSAGE
  [ "$status" -eq "$1" ] || failed "expected the exit code $1, found $status"
  said "$2"
  [ ! -e "$target" ] || { failed "a refused import left a target"; rm -r "$target"; }
}
refuses() {  # CODE MESSAGE ARGUMENT...
  run "$importer" "${@:3}"
  was_refused "$1" "$2"
}
damage() {  # FILE OFFSET
  printf '\x7f\x7f\x7f\x7f' | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}
describe_sources() { find . -printf '%p %s %T@\n' | sort; find . -type f -exec cat {} + | cksum; }

for kind in rocks level lmdb; do cp -r "$kind" "$kind-busy"; done
for kind in rocks level; do
  cp -r "$kind" "$kind-bad-table" && damage "$(ls "$kind"-bad-table/*.{sst,ldb} 2> /dev/null)" 10
  cp -r "$kind" "$kind-bad-wal" && damage "$(ls "$kind"-bad-wal/*.log)" 500
done
# These unused tables have the numbers that LevelDB's recovery gives to its new files.
for number in 6 7 8 9; do echo unused > "level/00000$number.ldb"; done
cp -r lmdb lmdb-short && truncate -s 8192 lmdb-short/data.mdb
cp -r lmdb lmdb-newer && damage lmdb-newer/data.mdb 20
# The format version of a table is stored 12 bytes before its end.
cp -r rocks rocks-newer && sed -i 's/rocksdb_version=.*/rocksdb_version=99.1.0/' rocks-newer/OPTIONS-*
for table in rocks-newer/*.sst; do damage "$table" $(($(stat -c %s "$table") - 12)); done
cp -r rocks-comparator rocks-no-options && rm rocks-no-options/OPTIONS-*
for kind in rocks level lmdb; do
  run "$samples" "$kind" "$kind-busy" "$importer" "$kind-busy"
  was_refused 5 "is in use"
done
before=$(describe_sources)

series=$(for i in {1000..1199}; do printf 'key%d\tkey%d%0100d\n' "$i" "$i" 0; done)
for source in rocks rocks-compressed rocks-blobs level lmdb lmdb-file; do
  imports "$series" "$source"
  said "imported and verified 200 records"
done

refuses 2 "with --wal-dir" rocks-wal-dir
imports "$series" rocks-wal-dir --wal-dir rocks-wal
refuses 2 'records in "users", "users-old"' rocks-families
refuses 2 "choose one of" rocks-families --keyspace missing
refuses 2 "could collide" rocks-families --prefix -
imports 'k\tusers' rocks-families --keyspace users
imports 'users-old/k\tusers-old\nusers/k\tusers' rocks-families --prefix /
imports "main/plain\\t$(printf %048d 0)\\nusers/k\\tv" lmdb-named --prefix /

imports 'k\tBBBBBBBB' rocks-add
imports 'k\ta+a' rocks-append
imports 'k\ta' rocks-merged
refuses 6 "needs your application's merge operator" rocks-unmerged

refuses 6 "pass --reorder" rocks-reversed
imports "$series" rocks-reversed --reorder
refuses 6 "pass --reorder" lmdb-reversed
refuses 6 "its own comparator, app.Descending" rocks-comparator
refuses 6 "app.Descending" rocks-no-options
refuses 6 "app.Descending" level-comparator
refuses 6 "user-defined timestamps" rocks-timestamps
refuses 6 "wide columns" rocks-wide
refuses 6 "PlainTable" rocks-plain
imports 'committed\tv' rocks-transactions
said "only prepared are left out"
refuses 6 "finish its transactions" rocks-prepared
refuses 6 "pass --duplicates-as-keys" lmdb-duplicates
imports '0k\\x00\\x000a\\x00\\x00\t\n0k\\x00\\x000b\\x00\\x00\t' lmdb-duplicates --duplicates-as-keys

refuses 2 "is a TTL database" rocks-ttl
refuses 2 "does not end with a write time" rocks --ttl 0
imports 'fresh\tv\nstale\tv' rocks-ttl --ttl 0
imports 'fresh\tv' rocks-ttl --ttl 3600
said "they have expired: 1"
"$BEACHDB_BIN_DIR/beach" --db "$work/previous" export --format jsonl > "$work/said"
said expires

refuses 6 "pass --skip-unfit" rocks-unfit
imports 'k\tv\n\\xff\\xff\tv' rocks-unfit --skip-unfit
said "because of their size: 2"
said "which beachd reserves for itself: 1"

for source in {rocks,level}-bad-{table,wal}; do refuses 3 "restore a backup" "$source"; done
refuses 6 "RocksDB 99.1.0 wrote the source" rocks-newer
refuses 6 "mdb_dump" lmdb-newer
refuses 2 "is a BeachDB database already" "$work/previous"
refuses 2 "is not a RocksDB, LevelDB or LMDB database" .
target=rocks/inside refuses 2 "is inside the source" rocks

# This import ends abruptly and leaves its staging directory, which the next one must take over.
refuses 3 "truncated" lmdb-short
[ -d "$target.importing" ] || failed "the import did not end abruptly"
mkdir -m 700 "$target"
imports "$series" lmdb
[ "$(stat -c %a "$work/previous")" = 700 ] || failed "the target lost its permissions"
target=$work/previous run "$importer" level
said "exists and is not an empty directory"
run "$importer" --version
said "beach_import $("$BEACHDB_BIN_DIR/beach" --version | cut -d " " -f 2) (commit "

[ "$(describe_sources)" = "$before" ] || failed "a source has changed"
[ "$failures" -eq 0 ]
