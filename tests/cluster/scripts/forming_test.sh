#!/bin/bash
# Starts three real nodes with the same command, and lets them replace a wiped and a damaged one.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
# shellcheck source=scripts/lib/cluster.sh
. "$root/scripts/lib/cluster.sh"
work=$(mktemp -d)
trap 'kill_cluster; rm -rf "$work"' EXIT

fail() {
  echo "FAILED: $*"
  tail -n 20 "$cluster_dir"/node*.log
  exit 1
}
await_text() {  # TEXT COMMAND...: waits until the command prints the text.
  local until=$((SECONDS + 60))
  until [[ $("${@:2}" 2>&1 || true) == *"$1"* ]]; do
    [ "$SECONDS" -le "$until" ] || fail "${*:2} has not printed: $1"
    sleep 0.05
  done
}
http_get() {  # PORT PATH: prints the response.
  exec 3<> "/dev/tcp/127.0.0.1/$1"
  printf 'GET %s HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n' "$2" >&3
  cat <&3
}

use_cluster "$work/cluster" "$(free_first_port 4)"
http_port=$(node_port 4)

echo "an unfinished restore has only its own remedy"
for mode in off auto init join; do
  mkdir -p "$cluster_dir/node1"
  : > "$cluster_dir/node1/RESTORING.tmp"
  start_node 1 "$mode"
  await_text "restore again. The restore of an archive continues" cat "$cluster_dir/node1.log"
  stop_node 1 || true
  ! grep -E 'cluster rejoin|beach salvage' "$cluster_dir/node1.log" || fail "a wrong remedy with --cluster $mode"
  rm -r "$cluster_dir/node1" "$cluster_dir/node1.log"
done

echo "a node that waits answers its probes, says whom it waits for, and stops"
start_node 1 auto --auto-rejoin --http-port "$http_port"
await_text "It waits for 127.0.0.1:$(node_peer_port 3)" beach_at 1 cluster status
await_text "It waits for 127.0.0.1:$(node_peer_port 3)" cat "$cluster_dir/node1.log"
await_text "HTTP/1.1 200" http_get "$http_port" /health
await_text "HTTP/1.1 503" http_get "$http_port" /ready
await_text "beachd_" http_get "$http_port" /metrics
stop_node 1 || fail "the waiting node exited with code $?"
await_text "waits for its peers: " cat "$cluster_dir/node1.log"
! grep -E 'is ready|:memory:' "$cluster_dir/node1.log" || fail "the waiting node has logged a state that it is not in"
[ -z "$(ls -A "$cluster_dir/node1")" ] || fail "the waiting node has written to its directory"

echo "three nodes form a cluster"
for node in 1 2 3; do start_node "$node" auto --auto-rejoin; done
await_voters 1 2 3
await_text "is ready" cat "$cluster_dir/node1.log"
beach_at 1 put conch spiral

echo "a wiped node replaces its member"
stop_node 2 KILL || true
rm -r "$cluster_dir/node2"
start_node 2 auto --auto-rejoin
await_voters 2 1 3

echo "a node with a damaged log sets its data aside"
old_id=$(node_field 3 node)
stop_node 3 KILL || true
rm "$cluster_dir"/node3/raft/*.raft
start_node 3 auto --auto-rejoin
await_voters 3 1 2
[ -d "$cluster_dir/node3/old-$old_id" ] || fail "the damaged data is gone"
for node in 2 3; do
  [ "$(beach_at "$node" get conch)" = spiral ] || fail "node $node lacks the key"
done
