#!/bin/bash
# Runs nodes on loopback for the scripts of this folder, which source this file. It also gives
# them everything in tests/support/checks.sh.
#
#   start_cluster [OPTION...]   starts new nodes, and waits until all three are voters; sets the
#                               arrays pids, ports, sentinel_ports and http_ports, indexed 0 to 2
#   start_sharded_cluster       starts four new nodes that hash database 0, waits until they are
#                               balanced, and stops the balancer; also sets the array cluster_ports
#   operate WORD...             runs `beach cluster` on the first running node
#   find_leader                 sets $leader to the index of the leader
#   kill_node INDEX             ends a node with SIGKILL
#   await WHAT COMMAND...       repeats the command until it succeeds; fails after two minutes
#
# The array cli holds the command line of redis-cli.
# shellcheck source=tests/support/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/checks.sh"
pids=() cli=(timeout 60 redis-cli)

end_jobs() {
  local pid
  for pid in $(jobs -p); do { kill -KILL "$pid" && wait "$pid"; } 2> /dev/null || true; done
}
trap 'end_jobs; rm -rf "$work"' EXIT

await() {
  local until=$((SECONDS + 120))
  until "${@:2}" > await.out 2>&1; do
    if [ "$SECONDS" -gt "$until" ]; then
      echo "FAILED: timed out while waiting until $1"
      tail -n 20 await.out ./*.log
      exit 1
    fi
    sleep 0.05
  done
}

# Prints twenty free ports. They are outside the ranges from which the kernel and scripts/lib/cluster.sh
# assign ports, so that other tests do not take them before the nodes start.
free_ports() {
  python3 - << 'END'
import random, socket
found = []
for port in random.sample(range(23000, 29000), 1000):
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            continue
    found.append(port)
    if len(found) == 20:
        break
print(*found)
END
}

addresses() { printf '127.0.0.1:%s\n' "$@" | paste -s -d ,; }

leads_three_voters() {  # INDEX
  local status
  status=$("${cli[@]}" -p "${ports[$1]}" BEACH.CLUSTER STATUS JSON) &&
    grep -qE '"role": ?"leader"' <<< "$status" &&
    [ "$(grep -oE '"voter": ?true' <<< "$status" | wc -l)" -eq 3 ]
}

set_leader() {
  for leader in "${!pids[@]}"; do
    if leads_three_voters "$leader"; then return 0; fi
  done
  return 1
}

find_leader() { await "a node leads three voters" set_leader; }

# Ends all nodes, and chooses the folder and the ports for up to four new ones.
plan_cluster() {  # NODES
  local free
  end_jobs
  read -r -a free < <(free_ports)
  pids=() ports=("${free[@]:0:$1}") sentinel_ports=("${free[@]:4:$1}") http_ports=("${free[@]:8:$1}")
  peer_ports=("${free[@]:12:$1}") cluster_ports=("${free[@]:16:$1}")
  cluster_folder=$(mktemp -d -p "$work")
}

start_node() {  # INDEX [OPTION...]
  local i=$1 mode=join
  [ "$i" -gt 0 ] || mode=init
  beachd --dir "$cluster_folder/$i" --bind 127.0.0.1 --port "${ports[i]}" --http-port "${http_ports[i]}" \
    --sentinel-port "${sentinel_ports[i]}" --peer-port "${peer_ports[i]}" --cluster "$mode" \
    --cluster-peers "$(addresses "${peer_ports[@]:0:3}")" "${@:2}" 2> "node$i.log" &
  pids[i]=$!
}

start_cluster() {
  local i
  plan_cluster 3
  for i in 0 1 2; do start_node "$i" "$@"; done
  find_leader
  # A node that has committed a write has also applied the earlier changes of the members.
  for i in 0 1 2; do
    await "node $i accepts a write" "${cli[@]}" -e -p "${ports[i]}" SET probe "$i"
  done
}

operate() {
  local running=("${!pids[@]}")
  timeout 300 beach --connect "127.0.0.1:${ports[running[0]]}" cluster "$@"
}

start_sharded_cluster() {
  local i
  plan_cluster 4
  for i in 0 1 2; do start_node "$i" --redis-cluster-port "${cluster_ports[i]}"; done
  await "three nodes are healthy" operate status --wait 5 --voters 3
  operate shard --hash 0 --yes > /dev/null
  start_node 3 --redis-cluster-port "${cluster_ports[3]}"
  await "four nodes are balanced" operate status --wait 5 --voters 4 --balanced
  operate balance off > /dev/null
}

kill_node() {
  kill -KILL "${pids[$1]}"
  wait "${pids[$1]}" 2> /dev/null || true
  unset "pids[$1]"
}
