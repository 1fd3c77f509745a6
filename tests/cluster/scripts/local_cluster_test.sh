#!/bin/bash
# Tests the script behind `make cluster` and `make cluster-stop`, on free ports.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
# shellcheck source=scripts/lib/cluster.sh
. "$root/scripts/lib/cluster.sh"
work=$(mktemp -d)
bystander=
trap 'kill_cluster; [ -z "$bystander" ] || kill "$bystander"; rm -rf "$work"' EXIT
export BEACHDB_CLUSTER_DIR=$work/cluster

fail() { echo "FAILED: $*"; exit 1; }
says() {  # CODE TEXT ARGUMENT...: checks the script's exit code and output.
  local status=0 said
  said=$("$root/scripts/local-cluster" "${@:3}" 2>&1) || status=$?
  [[ $status == "$1" && $said == *"$2"* ]] ||
    fail "local-cluster ${*:3}: expected code $1 and '$2', found code $status and: $said"
}

says 0 "No node is running" stop
says 1 "PORT must be a number" start seven
port=$(free_first_port 4)
use_cluster "$BEACHDB_CLUSTER_DIR" "$port"
says 0 "redis-cli -p $port " start "$port"
beach_at 2 put conch spiral
pids=$(node_pid 1 && node_pid 2)
[ "$(stat -c '%a %s' "$cluster_dir/peer-secret")" = "600 64" ] || fail "there is no private peer secret"
grep -q peer-secret-file "/proc/$(node_pid 1)/cmdline" || fail "the nodes do not use the secret"

stop_node 3 KILL
[[ $(beach_at 1 cluster shard --hash 0 2>&1) == *"was not watched: connecting to "* ]] ||
  fail "the dry run does not explain the missing member"
says 0 "redis-cli -p $port " start "$port"
[ "$(node_pid 1 && node_pid 2)" = "$pids" ] || fail "a second start has replaced running nodes"
[ "$(beach_at 3 get conch)" = spiral ] || fail "the restarted node lacks the key"
says 1 "is running with PORT=$port" start $((port + 1))
BEACHDB_CLUSTER_DIR=$work/other says 1 "another process uses port $port" start "$port"

# The dry run must also see the earlier requests of another member, unless --since excludes them.
exec 3<> "/dev/tcp/127.0.0.1/$((port + 1))"
# Unlike the shell's own printf, the program sends all lines in one packet.
env printf 'SET a 1\r\nSET b 1\r\nRENAME a b\r\n' >&3
for _ in 1 2 3; do read -r -u 3 _; done
exec 3>&-
beach_at 1 cluster shard --hash 0 > "$work/dry-run" 2>&1 &
dry_run=$!
beach_at 1 cluster shard --hash 0 --since 10 > "$work/since" 2>&1 ||
  fail "the dry run lists an old request: $(cat "$work/since")"
if wait "$dry_run" || ! grep -q 'rename in database 0.*seconds ago.*sent: rename a b' "$work/dry-run"; then
  fail "the dry run does not list RENAME: $(cat "$work/dry-run")"
fi
grep -q pipeline-order "$work/dry-run" || fail "the dry run misses the pipeline: $(cat "$work/dry-run")"

says 1 "rename in database 0" start "$port" 4
[[ $(beach_at 1 cluster status --json) != *'"sharding":'* ]] || fail "--yes has ignored the RENAME"
stop_node 2  # A restart makes the member forget its requests.
says 0 "redis-cli -p $port " start "$port"

says 1 "NODES must be a number" start "$port" 2
says 0 "Sharded: 4 shards" start "$port" 4
[ "$(beach_at 4 get conch)" = spiral ] || fail "the new node does not serve the key"
[[ $(beach_at 4 cluster compare --shard 5) == "Shard 5: "*"are equal." ]] || fail "compare has failed"
[[ $(beach_at 4 cluster transfer --shard 5) == *"of shard 5 has"* ]] || fail "transfer has failed"
says 1 "the cluster has 4 nodes" start "$port" 3

says 0 "Stopped the nodes 1 2 3 4" stop
if taken_port "$port" $((port + 1)) $((port + 2)); then fail "a node is still listening"; fi

# A recorded pid may belong to another process by now.
sleep 600 &
bystander=$!
echo "$bystander" > "$cluster_dir/node1.pid"
says 0 "No node is running" stop
process_runs "$bystander" || fail "stop has ended a process that is not a node"
kill "$bystander"

# The main thread of a killed node can be a zombie while its other threads still hold its ports.
python3 -c 'import ctypes, threading
threading.Thread(target=threading.Event().wait).start()
ctypes.CDLL(None).pthread_exit(None)' &
bystander=$!
until grep -q '^State:.*zombie' "/proc/$bystander/status"; do
  [ -d "/proc/$bystander" ] || fail "the process with two threads has exited"
  sleep 0.01
done
process_runs "$bystander" || fail "a process counts as ended although one of its threads runs"
