#!/bin/bash
# Checks that unmodified client libraries survive the loss of the leader, in Sentinel mode and in
# cluster mode, and the loss of a replica that a Sentinel has named. They must also follow a split, a
# move and a failover of a sharded cluster (see README.md).
#
#   cluster_clients_test.sh             tests redis-py and ioredis, if they are installed
#   cluster_clients_test.sh --all       tests all five libraries; `make drill WHAT=clients` installs them
#   cluster_clients_test.sh LIBRARY...  tests these libraries, and fails if one is missing
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/cluster/clients/nodes.sh
. "$here/nodes.sh"
export NODE_PATH=$root/build/clients/node_modules
python=$root/build/conda/clients/bin/python
[ -x "$python" ] || python=/usr/bin/python3

libraries=("$@")
if [ "$*" = --all ]; then
  libraries=(redis-py ioredis node-redis go-redis jedis)
elif [ $# -eq 0 ]; then
  libraries=(redis-py)
  if [ -d "$NODE_PATH/ioredis" ]; then
    libraries+=(ioredis)
  else
    echo "left out: ioredis is missing: run scripts/setup/install-npm-packages"
  fi
fi

exec_client() {  # LIBRARY MODE ADDRESSES
  case $1 in
    redis-py) exec "$python" "$here/redis_py.py" "${@:2}" ;;
    ioredis | node-redis) exec node "$here/node.cjs" "$@" ;;
    go-redis) exec "$root/build/go/go_redis" "${@:2}" ;;
    jedis) exec java -XX:TieredStopAtLevel=1 -cp "$root/build/jedis/*" "$here/jedis/Failover.java" "${@:2}" ;;
    *) echo "unknown library: $1"; exit 2 ;;
  esac
}

has_exited() { ! kill -0 "$1" 2> /dev/null; }
is_writing_or_has_exited() { grep -qx writing "$1.log" || has_exited "${clients[$1]}"; }

kill_leader() {
  find_leader
  kill_node "$leader"
}

# The old leader becomes a replica, and is then lost.
transfer_and_kill_replica() {
  find_leader
  operate transfer > /dev/null
  kill_node "$leader"
}

# Sets $shard to the number of the widest shard, $leader to the index of its leader, and $outsider to
# the index of the node without a replica of it.
find_widest_shard() {
  local found
  found=$(operate status --json | python3 -c '
import json, sys
status = json.load(sys.stdin)
index = {member["id"]: sys.argv.index(member["client_address"].split(":")[1]) - 1 for member in status["members"]}
shard = min(status["sharding"]["shards"], key=lambda shard: shard["number"])
(outsider,) = index.keys() - {replica["node"] for replica in shard["replicas"]}
print(shard["number"], index[shard["leader"]], index[outsider])' "${ports[@]}") || return
  read -r shard leader outsider <<< "$found"
}

await_widest_shard() {
  await "the shards are settled" operate status --wait 5 --balanced
  await "the widest shard has a leader" find_widest_shard
}

# Each shard has an eighth of the slots or more, so 200 writes in a row cannot avoid the killed node.
split_move_and_kill() {
  await_widest_shard
  operate split "$shard" > /dev/null
  await_widest_shard
  operate move "$shard" "127.0.0.1:${ports[leader]}" "127.0.0.1:${ports[outsider]}" > /dev/null
  await_widest_shard
  kill_node "$leader"
}

# All libraries go through the same events.
test_mode() {  # NAME MODE EVENTS PORT...
  local name=$1 mode=$2 library status
  local -A clients
  rm -f killed
  for library in "${libraries[@]}"; do
    : > "$library.log"  # The previous mode's "writing" must be gone before the wait below starts.
    exec_client "$library" "$mode" "$(addresses "${@:4}")" > "$library.log" 2>&1 &
    clients[$library]=$!
  done
  for library in "${libraries[@]}"; do
    await "$library writes" is_writing_or_has_exited "$library"
  done
  "$3"
  touch killed
  for library in "${libraries[@]}"; do
    await "$library finishes" has_exited "${clients[$library]}"
    status=0
    wait "${clients[$library]}" || status=$?
    # A client has at least 20 keys from before the failover, and 200 from after it.
    if [ "$status" -eq 0 ] && awk '$1 == "verified" && $2 >= 220' "$library.log" | grep . > result; then
      echo "ok: $library in $name mode $(cat result)"
    else
      echo "FAILED: $library in $name mode exited with $status:"
      tail -n 30 "$library.log"
      failures=$((failures + 1))
    fi
  done
}

start_cluster
test_mode sentinel sentinel kill_leader "${sentinel_ports[@]}"
all_libraries=("${libraries[@]}")
read -r -a libraries <<< "${libraries[*]/jedis/}"  # Jedis cannot read from replicas.
start_cluster
test_mode replicas replicas transfer_and_kill_replica "${sentinel_ports[@]}"
combinations=$((${#all_libraries[@]} + ${#libraries[@]}))
libraries=("${all_libraries[@]}")
start_cluster --redis-cluster-mode
if [ "$python" = /usr/bin/python3 ] && [[ " ${libraries[*]} " == *" redis-py "* ]]; then
  echo "left out: redis-py in cluster mode: Debian's version 4.3 does not resume; install micromamba"
  read -r -a libraries <<< "${libraries[*]/redis-py/}"
fi
test_mode cluster cluster kill_leader "${ports[@]}"
start_sharded_cluster
test_mode sharded cluster split_move_and_kill "${cluster_ports[@]}"

[ "$failures" -eq 0 ] || exit 1
echo "PROOF cluster-clients combinations=$((combinations + 2 * ${#libraries[@]}))"
