#!/bin/bash
# Undoes a flush in a cluster of real processes, and again after it is sharded and has lost a node.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
# shellcheck source=scripts/lib/cluster.sh
. "$root/scripts/lib/cluster.sh"
# shellcheck source=tests/cluster/scripts/steps.sh
. "$root/tests/cluster/scripts/steps.sh"
work=$(mktemp -d)
trap 'kill_cluster; rm -rf "$work"' EXIT

cli() { redis-cli -p "$first_port" "$@"; }
contents() { beach_at 2 export --format jsonl 2> /dev/null | cksum; }
# flush_and_undo COMMAND...: runs the command between the flush and its undo.
flush_and_undo() {
  local expected good bad
  expected=$(contents) good=$(date +@%s.%3N)
  check "the keys before the flush" "$expected" "$(contents)"
  check "the flush" OK "$(cli FLUSHALL)"
  exits 0 '^0 records' beach_at 2 count
  bad=$(date +@%s.%3N)
  "$@"
  exits 0 '' beach_at 2 put key007 newer
  check "a revoked key" "OK 1" "$(printf 'SET key008 newer\nDEL key008\n' | cli | xargs)"
  exits 1 'conflict  db 0  key00[78].*restored 299 keys, removed 0; 2 conflicts' \
    beach_at 2 backup recover "$work/archive" --from "$good" --to "$bad" --yes
  check "the newer value" newer "$(cli SET key007 value GET)"
  check "the revoked key" OK "$(cli SET key008 value NX)"
  check "the recovered keys" "$expected" "$(contents)"
}
shard() {
  exits 0 'is sharded' beach_at 1 cluster shard --hash 0 --yes
  exits 0 . beach_at 1 cluster status --wait 90 --balanced --voters 3
}

first_port=$(free_first_port 3)
use_cluster "$work/nodes" "$first_port"
start_node 1 init --archive "$work/archive"
start_node 2 join --archive "$work/archive"
start_node 3 join --archive "$work/archive"
await_voters 1 2 3
until grep -q 'the archive has base 1' "$cluster_dir"/node*.log; do beach_at 1 stats > /dev/null; done
seq -f $'key%03g\tvalue' 300 | beach_at 1 load - --format tsv
echo "RPUSH list $(seq -s ' ' 3000)" | cli

step "undo a flush in a cluster"
flush_and_undo exits 0 . beach_at 1 cluster status
step "undo a flush from before the sharding"
flush_and_undo shard
step "undo a flush of all shards without one node"
flush_and_undo stop_node 3
