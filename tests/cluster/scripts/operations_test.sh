#!/bin/bash
# Runs an operator's tasks from start to end, with real processes and the commands of beach.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
# shellcheck source=scripts/lib/cluster.sh
. "$root/scripts/lib/cluster.sh"
# shellcheck source=tests/cluster/scripts/steps.sh
. "$root/tests/cluster/scripts/steps.sh"
work=$(mktemp -d)
trap 'kill_cluster; rm -rf "$work"' EXIT
beach=$BEACHDB_BIN_DIR/beach

# Writes a new key through the given nodes. check_data expects every such key.
written=0
write_through() {
  written=$((written + 1))
  exits 0 '' "$beach" --connect "$(node_addresses "$@")" put "key$written" value
}
check_data() { check "the keys on node $1" "$written" "$(beach_at "$1" scan --format tsv | wc -l)"; }

step "a standalone server becomes the first node, and keeps its data"
first_port=$(free_first_port 5)
use_cluster "$work/cluster" "$first_port"
"$beach" --db "$cluster_dir/node1" put key1 value
written=1
start_node 1 init
start_node 2 join
start_node 3 join
await_voters 1 2 3
write_through 2
check_data 3

step "status"
exits 0 "$(node_field 2 node)" beach_at 1 cluster status --wait 60
exits 0 '"healthy": ?true' beach_at 2 cluster status --wait 60 --json
exits 1 'has 3 voters, but --voters requires 4' beach_at 3 cluster status --voters 4
exits 2 '--connect' "$beach" cluster status
exits 2 '--read-only' beach_at 1 --read-only cluster transfer

step "transfer and compare"
leader=$(leader_among 1 2 3)
successor=$((leader % 3 + 1))
third=$((successor % 3 + 1))
exits 0 '"operation":"transfer"' beach_at "$third" cluster transfer "$(node_field "$successor" node)" --json
check "the leader after the transfer" "$successor" "$(leader_among 1 2 3)"
exits 2 . beach_at 1 cluster transfer no-such-member
exits 0 . beach_at "$third" cluster compare

step "a script that takes longer than a hanging engine may, but less than script-time, runs once"
script='while os.clock() < 3.5 do math.fmod(1e308, 3.3) end return 42'
exec 3<> "/dev/tcp/127.0.0.1/$(node_port "$third")"
printf 'EVAL "%s" 0\r\n' "$script" >&3
read -r -t 60 reply <&3
exec 3<&-
check "the reply of the script" $':42\r' "$reply"
for node in "$third" "$successor"; do
  exec 3<> "/dev/tcp/127.0.0.1/$(node_port "$node")"
  printf 'LATENCY DOCTOR\r\nINFO commandstats\r\nQUIT\r\n' >&3
  exits 0 '[0-9]{7} us running.*cmdstat_eval' cat <&3
  exec 3<&-
done

step "kill the leader"
dead=$successor
dead_id=$(node_field "$dead" node)
stop_node "$dead" KILL || true
write_through "$dead" "$leader" "$third"
check_data "$third"
until=$((SECONDS + 60))
while beach_at "$third" cluster status > /dev/null; do
  [ "$SECONDS" -le "$until" ] || fail "the cluster is reported as healthy without its dead member"
done
exits 1 '"healthy": ?false' beach_at "$third" cluster status --json

step "a removal that would lose the quorum is refused"
exits 2 'quorum|majority' beach_at "$leader" cluster remove "$(node_field "$third" node)"
write_through "$leader"

step "replace the dead member with the command that the status suggests"
exits 1 'only 2 of 3 replicas.*beach --connect' beach_at "$leader" cluster compare
start_node 4 join
remedy="beach --connect [^ ]+ cluster replace $dead_id"
exits 1 "$remedy" beach_at "$leader" cluster status --json
[[ $(beach_at "$leader" cluster status) =~ $remedy ]] || fail "the status names no complete remedy"
exits 0 'was removed' env PATH="$BEACHDB_BIN_DIR:$PATH" bash -c "${BASH_REMATCH[0]}"
members=("$leader" "$third" 4)
await_voters "${members[@]}"
[[ $(beach_at 4 cluster status --json) != *"$dead_id"* ]] || fail "the dead node is still a member"
check_data 4

step "restart each node in turn"
for node in "${members[@]}"; do
  stop_node "$node" || fail "node $node exited with code $?"
  write_through "${members[@]}"
  start_node "$node" join
  await_voters "${members[@]}"
done
check_data 4

step "inspect notices that the files of the log are missing"
stop_node 4 || fail "node 4 exited with code $?"
exits 0 'last entry' "$beach" cluster inspect "$cluster_dir/node4"
for lost in 'raft/*.raft' 'raft/*' raft; do
  cp -r "$cluster_dir/node4" "$work/damaged"
  find "$work/damaged" -path "$work/damaged/$lost" -prune -exec rm -r {} +
  exits 1 'problem: .*missing' "$beach" cluster inspect "$work/damaged"
  rm -r "$work/damaged"
done
start_node 4 join
await_voters "${members[@]}"

step "back up a follower"
follower=4
[ "$(leader_among "${members[@]}")" != 4 ] || follower=$third
check_data "$follower"  # The read waits until the follower has applied every write.
exits 0 . beach_at "$follower" backup create "$work/backups"
backed_up=$written

step "restore the backup into a new cluster"
old_cluster=$(node_field 4 cluster)
kill_cluster
use_cluster "$work/restored" "$first_port"
exits 0 . "$beach" backup restore "$work/backups" "$cluster_dir/node1"
written=$backed_up
start_node 1 init
start_node 2 join
await_voters 1 2
[ "$(node_field 2 cluster)" != "$old_cluster" ] || fail "the new cluster has the old cluster's ID"
write_through 2
check_data 2

step "lose the majority, and recover"
stop_node 2 KILL || true
stop_node 1 KILL || true
exits 1 'Add --yes' "$beach" cluster recover "$cluster_dir/node1"
exits 0 'Recovered' "$beach" cluster recover "$cluster_dir/node1" --yes
start_node 1 init
await_voters 1
write_through 1
check_data 1

step "remove a live member"
start_node 3 join
await_voters 1 3
exits 0 . beach_at 1 cluster remove "$(node_field 3 node)"
stop_node 3 KILL || true
await_voters 1
write_through 1

step "the last member leaves, and serves as a standalone server"
stop_node 1 || fail "node 1 exited with code $?"
exits 0 'standalone' "$beach" cluster leave "$cluster_dir/node1"
start_node 1 off
exits 2 'not a node of a cluster' beach_at 1 cluster status --wait 60
write_through 1
check_data 1
step "passed"
