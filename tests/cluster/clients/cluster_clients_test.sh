#!/bin/bash
# Checks that unmodified client libraries survive the loss of the leader, in Sentinel mode and in
# cluster mode (see README.md).
#
#   cluster_clients_test.sh             tests redis-py and ioredis, if they are installed
#   cluster_clients_test.sh --all       tests all five libraries; `make client-libraries` installs them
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

# All libraries go through the same failover.
test_mode() {  # MODE PORT...
  local mode=$1 library status
  local -A clients
  rm -f killed
  for library in "${libraries[@]}"; do
    : > "$library.log"  # The previous mode's "writing" must be gone before the wait below starts.
    exec_client "$library" "$mode" "$(addresses "${@:2}")" > "$library.log" 2>&1 &
    clients[$library]=$!
  done
  for library in "${libraries[@]}"; do
    await "$library writes" is_writing_or_has_exited "$library"
  done
  find_leader
  kill_node "$leader"
  touch killed
  for library in "${libraries[@]}"; do
    await "$library finishes" has_exited "${clients[$library]}"
    status=0
    wait "${clients[$library]}" || status=$?
    # A client has at least 20 keys from before the failover, and 20 from after it.
    if [ "$status" -eq 0 ] && awk '$1 == "verified" && $2 >= 40' "$library.log" | grep . > result; then
      echo "ok: $library in $mode mode $(cat result)"
    else
      echo "FAILED: $library in $mode mode exited with $status:"
      tail -n 30 "$library.log"
      failures=$((failures + 1))
    fi
  done
}

start_cluster
test_mode sentinel "${sentinel_ports[@]}"
start_cluster --redis-cluster-mode
combinations=${#libraries[@]}
if [ "$python" = /usr/bin/python3 ] && [[ " ${libraries[*]} " == *" redis-py "* ]]; then
  echo "left out: redis-py in cluster mode: Debian's version 4.3 does not resume; install micromamba"
  read -r -a libraries <<< "${libraries[*]/redis-py/}"
fi
test_mode cluster "${ports[@]}"

[ "$failures" -eq 0 ] || exit 1
echo "PROOF cluster-clients combinations=$((combinations + ${#libraries[@]}))"
