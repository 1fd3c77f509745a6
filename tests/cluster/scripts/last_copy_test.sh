#!/bin/bash
# Damages all logs of a sharded cluster's only node, and follows the advice of each message.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
# shellcheck source=scripts/lib/cluster.sh
. "$root/scripts/lib/cluster.sh"
# shellcheck source=tests/cluster/scripts/steps.sh
. "$root/tests/cluster/scripts/steps.sh"
work=$(mktemp -d)
trap 'kill_cluster; rm -rf "$work"' EXIT
beach=$BEACHDB_BIN_DIR/beach

step "shard a cluster of one node, and kill it after a load"
use_cluster "$work/cluster" "$(free_first_port 3)"
node=$cluster_dir/node1
seq -f $'key%03g\tvalue' 200 > "$work/records.tsv"
# A first node with a key does not wait for its peers.
exits 0 '' "$beach" --db "$node" put key001 value
start_node 1 init
await_voters 1
exits 0 'is sharded' beach_at 1 cluster shard --hash 0 --yes
exits 0 . beach_at 1 cluster status --wait 90 --balanced
exits 0 'loaded 200' beach_at 1 load "$work/records.tsv"
stop_node 1 KILL || true

step "shorten every Raft log and the node log"
find "$node" -name '*.raft' -exec truncate --size -8 {} +
start_node 1 init
exits 1 '' await_voters 1
exits 0 '' grep -F "\`beach cluster recover $node\`" "$cluster_dir/node1.log"

step "recover the root and the shards"
exits 1 'keeps the entries up to.*Add --yes' "$beach" cluster recover "$node"
exits 0 'Recovered the root' "$beach" cluster recover "$node" --yes
for shard in 2 3; do
  exits 1 "beach cluster recover $node --shard $shard" "$beach" cluster inspect "$node" --shard $shard
  exits 2 'only voter' "$beach" cluster rejoin "$node" --shard $shard
  exits 0 "Recovered shard $shard" "$beach" cluster recover "$node" --shard $shard --yes
done
start_node 1 init
await_voters 1
beach_at 1 export --format tsv 2> "$work/notes" > "$work/exported" || fail "$(cat "$work/notes")"
cmp "$work/records.tsv" "$work/exported" || fail "the node has lost records"

step "put older copies of the root's raft/ and of a shard's back"
stop_node 1
cp -a "$node" "$work/older"
start_node 1 init
await_voters 1
exits 0 'loaded 200' beach_at 1 load "$work/records.tsv"
stop_node 1
for replica in . shards/2; do
  rm -r "$node/$replica/raft"
  cp -a "$work/older/$replica/raft" "$node/$replica/raft"
done
start_node 1 init
exits 1 '' await_voters 1
exits 0 '' grep -E "$node/raft/[0-9]+\.raft at offset .*raft\.end shows" "$cluster_dir/node1.log"

step "recover without the logs, which end before the databases"
exits 3 "move $node/raft away" "$beach" cluster recover "$node" --yes
mv "$node/raft" "$work/root-log"
exits 0 'Recovered the root' "$beach" cluster recover "$node" --yes
exits 3 "move $node/shards/2/raft away" "$beach" cluster recover "$node" --shard 2 --yes
mv "$node/shards/2/raft" "$work/shard-log"
exits 0 'Recovered shard 2' "$beach" cluster recover "$node" --shard 2 --yes
start_node 1 init
await_voters 1
beach_at 1 export --format tsv 2> "$work/notes" > "$work/exported" || fail "$(cat "$work/notes")"
cmp "$work/records.tsv" "$work/exported" || fail "the node has lost records"
