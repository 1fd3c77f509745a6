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
