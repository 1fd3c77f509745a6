#!/bin/bash
# Runs the commands of beach against a sharded cluster of real processes, up to its recovery.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
# shellcheck source=scripts/lib/cluster.sh
. "$root/scripts/lib/cluster.sh"
# shellcheck source=tests/cluster/scripts/steps.sh
. "$root/tests/cluster/scripts/steps.sh"
work=$(mktemp -d)
trap 'kill_cluster; rm -rf "$work"' EXIT
beach=$BEACHDB_BIN_DIR/beach

await_balance() { exits 0 . beach_at "$1" cluster status --wait 90 --balanced --voters "$2"; }
check_data() {
  beach_at "$1" export --format tsv 2> "$work/notes" > "$work/exported" || fail "$(cat "$work/notes")"
  cmp "$work/records.tsv" "$work/exported" || fail "node $1 exports other records"
}

step "a cluster that is not sharded refuses the options for shards"
first_port=$(free_first_port 5)
use_cluster "$work/cluster" "$first_port"
cluster_client_port=$(node_port 5)
start_node 1 init --redis-cluster-port "$cluster_client_port"
start_node 2 join
start_node 3 join
await_voters 1 2 3
seq -f $'key%04g\tvalue' 1500 > "$work/records.tsv"
head -n 500 "$work/records.tsv" > "$work/first.tsv"
exits 0 'loaded 500' beach_at 1 load "$work/first.tsv"
exits 2 'not sharded' beach_at 1 stats --shard 2
exits 2 'does not belong to a sharded' "$beach" --db "$cluster_dir/node1" stats --shard 2
exits 2 'not sharded' beach_at 1 cluster split 2

step "turn sharding on"
exits 2 '--read-only' beach_at 1 --read-only cluster shard --hash 0 --yes
exits 2 . beach_at 1 cluster shard --hash 16 --yes
exits 0 'is sharded' beach_at 2 cluster shard --hash 0 --yes
exits 0 'already sharded' beach_at 3 cluster shard --hash 0 --yes
exits 2 'cannot change' beach_at 3 cluster shard --hash 1 --yes
await_balance 1 3
exits 0 'balancer is off' beach_at 1 cluster balance off
start_node 4 join
await_voters 1 2 3 4

step "load, delete and export through a node without a replica"
exits 0 'loaded 1,?500' beach_at 4 load "$work/records.tsv"
exits 2 'leave out --sorted' beach_at 4 load --sorted "$work/records.tsv"
exits 0 '' beach_at 4 delete key0001 key0002 key0003 key0004
exits 0 '1,?496' beach_at 4 count
exits 0 'loaded 500' beach_at 4 load "$work/first.tsv"
check_data 4
exits 0 'exported 1,?500' beach_at 4 export "$work/all.batches"
exits 0 'loaded 1,?500' "$beach" --db "$work/standalone" load "$work/all.batches"
exits 0 'exported 1,?500' beach_at 4 export "$work/all.rdb"
exits 0 'Transfer finished' redis-cli -p "$(node_port 4)" --rdb "$work/synced.rdb"
cmp "$work/all.rdb" "$work/synced.rdb" || fail "redis-cli --rdb writes another file than beach export"

step "split and move, while the children may still have each other's keys"
exits 0 'shards 14 and 15' beach_at 4 cluster split 7
check_data 1
exits 0 'already split' beach_at 4 cluster split 7
exits 0 'has a replica' beach_at 1 cluster move 6 "$(node_addresses 3)" "$(node_addresses 4)"
await_balance 4 4

step "the engine commands take a shard"
exits 0 'shard 4 on this node.*shard 15 on this node' beach_at 1 stats
exits 0 '^\{"levels"' beach_at 1 stats --shard 4 --json
exits 0 'in [1-9][0-9]* table files' beach_at 1 flush
exits 0 'compacted: [1-9]' beach_at 1 compact --shard 4
exits 0 'all is well' beach_at 1 verify --shard 4
exits 0 'L[0-9]' beach_at 1 tree --shard 4
exits 0 . beach_at 1 events --shard 4
exits 2 'add --shard N' beach_at 1 tree
exits 2 'no replica of shard 4' beach_at 4 verify --shard 4
exits 2 'large number' beach_at 1 stats --shard 99999

step "no command presents a part as the whole"
exits 2 'main port' "$beach" --connect "127.0.0.1:$cluster_client_port" export "$work/part.rdb"
exits 2 'not available in a sharded cluster' beach_at 1 checkpoint "$work/checkpoint"
exits 2 'cannot follow Redis' beach_at 1 follow --detach
stop_node 3 || fail "node 3 exited with code $?"
node3=$cluster_dir/node3
for directory in "$node3" "$node3/shards/4"; do
  for command in count stats tree 'get key0001' 'put a b' 'export --format tsv' "checkpoint $work/c"; do
    # shellcheck disable=SC2086
    exits 2 'only a part' "$beach" --db "$directory" $command
  done
  exits 2 'only a part' "$BEACHDB_BIN_DIR/beachd" --dir "$directory" --bind 127.0.0.1 \
    --port "$(node_port 3)" --http-port off
done
exits 2 'only a part' "$beach" cluster leave "$node3"
exits 2 'add --shard 4' "$beach" cluster rejoin "$node3/shards/4"
exits 0 'lacks the keys of all other shards' "$beach" salvage "$node3/shards/4" "$work/salvaged"
exits 0 'all is well' "$beach" --db "$node3" verify --shard 4
exits 0 . "$beach" --db "$node3" tree --shard 5
exits 2 'no replica of shard 6' "$beach" --db "$node3" stats --shard 6
exits 2 'only a part' "$beach" --db "$node3" compact --shard 4

step "discard one replica"
exits 0 'shards +4, 5, 14, 15' "$beach" cluster inspect "$node3"
exits 0 'last entry.*voter' "$beach" cluster inspect "$node3" --shard 5
exits 1 'have a quorum' beach_at 1 cluster recover "$node3" --shard 5 --yes
exits 2 'only of 4, 5, 14, 15' "$beach" cluster rejoin "$node3" --shard 6
exits 0 'old-shard-5-1' "$beach" cluster rejoin "$node3" --shard 5
start_node 3 join
await_voters 1 2 3 4
await_balance 3 4
check_data 3

step "lose two of the four nodes"
exits 2 'is alive' beach_at 1 cluster remove "$(node_addresses 2)" --force
exits 0 'stays a member' beach_at 1 cluster remove "$(node_addresses 2)" --cancel
check_data 1
lost=$(node_field 2 node),$(node_addresses 3)
stop_node 2 KILL || true
stop_node 3 KILL || true
node1=$cluster_dir/node1
exits 5 'stop that process' "$beach" cluster recover "$node1" --lost "$lost"
stop_node 1 || fail "node 1 exited with code $?"
exits 2 '--lost MEMBERS' "$beach" cluster recover "$node1" --yes
exits 2 'names no member' "$beach" cluster recover "$node1" --lost nonsense --yes
exits 2 'have a quorum' "$beach" cluster recover "$node1" --lost "${lost%,*}" --yes
exits 1 'banned for good.*Add --yes' "$beach" cluster recover "$node1" --lost "$lost"
exits 0 'Recovered the root.*--shard ([0-9,]+)' "$beach" cluster recover "$node1" --lost "$lost" --yes
shards=${BASH_REMATCH[1]}

step "recover the shards $shards"
exits 2 '--connect' "$beach" cluster recover "$node1" --shard 4 --yes
exits 2 'has split' beach_at 4 cluster recover "$node1" --shard 7 --yes
exits 1 'have a quorum' beach_at 4 cluster recover "$node1" --shard 6 --yes
exits 1 'will be lost.*Add --yes' beach_at 4 cluster recover "$node1" --shard 4
stop_node 4 || fail "node 4 exited with code $?"
# A replica without its vote cannot start, so it does not count towards the quorum of shard 6.
mv "$node1/shards/6/raft/VOTE" "$work/VOTE"
exits 1 'rejoin DIR --shard 6.*(Add --yes|is more recent)' \
  "$beach" cluster recover "$node1" "$cluster_dir/node4" --shard 6
mv "$work/VOTE" "$node1/shards/6/raft/VOTE"
exits 0 'Recovered shard 4.*Recovered shard 15' \
  "$beach" cluster recover "$node1" "$cluster_dir/node4" --shard "$shards" --yes
start_node 1 join
start_node 4 join
start_node 5 join
await_voters 1 4 5
await_balance 5 3
check_data 5

step "a banned node stays out, and a lost one is removed by force"
start_node 2 join
until=$((SECONDS + 60))
until [[ $(beach_at 2 cluster status 2>&1) == *'is banned'* ]]; do
  [ "$SECONDS" -le "$until" ] || fail "node 2 does not report its ban"
done
stop_node 2 KILL || true
gone=$(node_field 5 node)
stop_node 5 KILL || true
until=$((SECONDS + 60))
until said=$(beach_at 1 cluster remove "$gone" --force 2>&1); do
  [[ $said == *'is alive'* && $SECONDS -le $until ]] || fail "remove --force has failed: $said"
done
[[ $said == *'removed and banned'* ]] || fail "remove --force has said: $said"
await_balance 4 2
check_data 4
