#!/bin/bash
# Backs up and archives a sharded cluster of real processes, and restores it onto two nodes.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
# shellcheck source=scripts/lib/cluster.sh
. "$root/scripts/lib/cluster.sh"
# shellcheck source=tests/cluster/scripts/steps.sh
. "$root/tests/cluster/scripts/steps.sh"
work=$(mktemp -d)
trap 'kill_cluster; rm -rf "$work"' EXIT
beach=$BEACHDB_BIN_DIR/beach

await_balance() { exits 0 . beach_at 1 cluster status --wait 90 --balanced --voters "$1"; }
# restore_two NAME SOURCE COUNT [OPTION...]: restores a cluster, and expects the first COUNT records.
restore_two() {
  local said
  use_cluster "$work/$1" "$first_port"
  said=$("$beach" backup restore "$2" "$cluster_dir/node1" --part 1/2 "${@:4}")
  [[ $said =~ --part\ K/2\ --cluster-id\ ([0-9a-f]{16}) ]] || fail "part 1 has said: $said"
  local id=${BASH_REMATCH[1]}
  exits 2 'needs the ID' "$beach" backup restore "$2" "$cluster_dir/node2" --part 2/2 "${@:4}"
  exits 0 'restored part 2/2' \
    "$beach" backup restore "$2" "$cluster_dir/node2" --part 2/2 --cluster-id "$id" "${@:4}"
  exits 2 'shard' "$beach" --db "$cluster_dir/node2" count
  start_node 1 join
  start_node 2 join
  await_balance 2
  beach_at 2 export --format tsv 2> "$work/notes" > "$work/exported" || fail "$(cat "$work/notes")"
  head -n "$3" "$work/records.tsv" | cmp - "$work/exported" || fail "$1 has other records"
  kill_cluster
}

step "shard a cluster that has an archive and a repository"
first_port=$(free_first_port 3)
use_cluster "$work/old" "$first_port"
start_node 1 init --archive "$work/archive"
start_node 2 join --archive "$work/archive"
start_node 3 join --archive "$work/archive"
await_voters 1 2 3
seq -f $'key%04g\tvalue' 900 > "$work/records.tsv"
head -n 300 "$work/records.tsv" > "$work/first.tsv"
exits 0 'loaded 300' beach_at 1 load "$work/first.tsv"
exits 0 'backup 1 in' beach_at 1 backup create "$work/repository"
exits 0 'backup 1 in' beach_at 1 backup create "$work/backups" --download
exits 1 'beach.download.*--force' beach_at 2 cluster shard --hash 0 --yes
exits 0 'is sharded' beach_at 1 cluster shard --hash 0 --yes --force
await_balance 3

step "make, list, verify and prune backups"
exits 2 'neither empty' beach_at 2 backup create "$work/repository"
exits 2 'omit --download' beach_at 2 backup create "$work/backups" --download
exits 0 'backup 2 in' beach_at 2 backup create "$work/backups"
exits 0 '"id":3,.*"shards":\[4,5,6,7\]' beach_at 3 backup create "$work/backups" --json
exits 0 'loaded 900' beach_at 1 load "$work/records.tsv"
exits 0 'backup 4 in' beach_at 1 backup create "$work/backups"
exits 0 ' 4  20.*in 4 shards$' "$beach" backup list "$work/backups"
exits 0 'restored backup 1,' "$beach" backup restore "$work/backups" "$work/unsharded" --id 1
exits 0 'removed 2 backups' "$beach" backup prune "$work/backups" --keep 2
exits 0 'shard 7.*all is well' "$beach" backup verify "$work/backups" --temp-dir "$work"
for node in 1 2 3; do stop_node "$node"; done
exits 0 'all shards together:.*restorable' "$beach" backup list "$work/archive"
exits 0 'shard 7.*all is well' "$beach" backup verify "$work/archive" --temp-dir "$work"

step "restore a backup, and the latest state of the archive"
exits 2 'at most 4 parts' "$beach" backup restore "$work/backups" "$work/never" --part 1/5
restore_two from-backup "$work/backups" 300 --id 3
restore_two from-archive "$work/archive" 900

step "the list has one moment before a FLUSHALL, which restores all shards"
use_cluster "$work/old" "$first_port"
for node in 1 2 3; do start_node "$node" join --archive "$work/archive"; done
await_balance 3
exits 0 OK redis-cli -p "$first_port" FLUSHALL
for node in 1 2 3; do stop_node "$node"; done
before=$("$beach" backup list "$work/archive" | awk '$1 == "flushall" { print $NF }')
restore_two before-flush "$work/archive" 900 --at "$before"

step "an encrypted backup needs the key on every node"
use_cluster "$work/before-flush" "$first_port"
export BEACH_ARCHIVE_KEY_FILE=$work/key
openssl rand -hex 32 > "$work/key"
start_node 1 join --archive-key-file "$work/key"
start_node 2 join
await_balance 2
exits 2 'without encryption' beach_at 2 backup create "$work/encrypted"
exits 2 'is encrypted: name its key file' beach_at 1 backup create "$work/encrypted"
stop_node 2
start_node 2 join --archive-key-file "$work/key"
await_balance 2
exits 0 'backup 1 in' beach_at 2 backup create "$work/encrypted"
if grep -rq MANIFEST "$work/encrypted"; then fail "an object is plain"; fi
exits 0 'shard 7.*all is well' "$beach" backup verify "$work/encrypted" --temp-dir "$work"
