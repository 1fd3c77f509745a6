#!/bin/bash
# Moves every type from real servers to beachd with MIGRATE, and back with DUMP and with
# redis-cli --rdb. Each server must then hold the data that it had at the start.
#
# BEACHDB_RDB_SERVERS lists further programs to test, such as a valkey-server, separated by spaces.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
# shellcheck source=scripts/lib/cluster.sh
. "$root/scripts/lib/cluster.sh"
peer=
trap 'stop_peer; kill_cluster; stop_beachd KILL || true; rm -rf "$work"' EXIT

# Debian's redis-check-rdb is the whole server, and acts as one when it is called redis-server.
ln -s "$(command -v redis-check-rdb)" redis-server
read -r -a programs <<< "$work/redis-server ${BEACHDB_RDB_SERVERS:-}"
if newest=$root/build/conda/clients/bin/redis-server && [ -x "$newest" ]; then
  programs+=("$newest")
else
  echo "left out: the Redis of conda-forge is missing: make test-all installs it with micromamba"
fi

start_peer() {  # PROGRAM; it loads dump.rdb if that exists
  : > peer.log
  "$1" --port 0 --unixsocket "$work/peer.sock" --dir "$work" --save "" --enable-debug-command yes \
    --sanitize-dump-payload yes > peer.log &
  peer=$!
  server=$peer await_line peer.log "eady to accept"
}
stop_peer() {
  [ -z "$peer" ] || { kill -KILL "$peer" || true; wait "$peer" || true; } 2> /dev/null
  peer=
}
theirs() { redis-cli -s "$work/peer.sock" "$@"; }
ours() { redis-cli -p "$port" "$@"; }

keys=(text number list set integers hash scores big-{list,set,hash,scores,stream} stream empty)
commands() {
  local long i
  long=$(printf 'tide%.0s' {1..1100})
  echo "MSET text $long number -70000
    RPUSH list a 1 -300 5000000000 $long
    SADD set a b
    SADD integers 1 -70000
    HSET hash a 1 b c
    ZADD scores 1 a 0.1 b -inf c 1e300 d
    PEXPIREAT hash 4000000000001
    XADD stream 1-9 a 1
    XADD stream 2-0 a $long
    XADD stream 3-0 a ${long:0:200}
    XADD stream 70000-0 b 3 c 4
    XADD stream 18446744073709551615-5 a 5
    XGROUP CREATE stream unread 0
    XGROUP CREATE stream g 0
    XREADGROUP GROUP g one COUNT 2 STREAMS stream >
    XREADGROUP GROUP g two COUNT 2 STREAMS stream >
    XCLAIM stream g two 0 1-9
    XDEL stream 3-0
    XGROUP CREATE empty g $ MKSTREAM"
  for ((i = 1; i <= 600; i++)); do
    echo "RPUSH big-list $i
      SADD big-set m$i
      HSET big-hash f$i $i
      ZADD big-scores $((i % 7)).5 m$i
      XADD big-stream $((i * 99))-1 f $i"
  done
  printf 'SELECT 15\nSET other 1\n'
}
# The digest omits the groups of a stream and the times of TTLs. A file has no active times, and
# the layout of the nodes may differ.
state() {
  theirs DEBUG DIGEST
  theirs PEXPIRETIME hash
  for key in stream empty; do theirs XINFO STREAM $key FULL; done |
    sed '/^active-time$\|^radix-tree/,+1d'
}
send_to_beachd() {
  theirs MIGRATE 127.0.0.1 "$port" "" 0 60000 COPY REPLACE KEYS "${keys[@]}"
  theirs -n 15 MIGRATE 127.0.0.1 "$port" other 15 60000 COPY REPLACE
  ours PEXPIREAT hash 4000000000001  # MIGRATE sends a relative time.
}
restore_from_beachd() {
  for key; do ours --raw DUMP "$key" | head -c -1 | theirs -X it RESTORE "$key" 0 it REPLACE; done |
    sort -u
  theirs PEXPIREAT hash 4000000000001 > /dev/null
}
check_snapshot() {  # WHAT PROGRAM
  local cli
  cli=$(dirname "$2")/$(basename "$2" -server)-cli
  [ -x "$cli" ] || cli=redis-cli
  stop_peer
  check "$1: --rdb" "*Transfer finished with success*" "$cli" -p "$port" --rdb dump.rdb
  start_peer "$2"
  check_same "$1: loads the file" state == cat expected
  rm dump.rdb
}

start_beachd log --dir db
for program in "${programs[@]}"; do
  name=$("$program" --version | cut -d ' ' -f 1,3)
  start_peer "$program"
  check "$name: is filled" "*errors: 0,*" theirs --pipe < <(commands)
  state > expected
  ours FLUSHALL > /dev/null
  check "$name: MIGRATE" "OK OK 1" send_to_beachd
  # Redis 7.0 cannot read the active times in the payload of a stream with groups.
  restored=("${keys[@]}")
  [[ $name != *=7.0.* ]] || restored=("${keys[@]:0:${#keys[@]}-2}")
  check "$name: RESTORE" OK restore_from_beachd "${restored[@]}"
  check_same "$name: has the same data" state == cat expected
  check_snapshot "$name" "$program"
  [ "$program" = "${programs[-1]}" ] || stop_peer
done
check "the collections are sound" '*problems' ours BEACH.VERIFY DEEP

theirs REPLICAOF 127.0.0.1 "$port" > /dev/null
server=$peer check "a replica is refused twice" "" await_line peer.log "cannot be the primary" 2
theirs REPLICAOF NO ONE > /dev/null
check_same "the replica keeps its data" state == cat expected
stop_beachd TERM

use_cluster cluster "$(free_first_port 2)"
start_node 1 init
start_node 2 join
await_voters 1 2
port=$(node_port $((3 - $(leader_among 1 2))))
check "a follower: MIGRATE" "OK OK 1" send_to_beachd
check_snapshot "a follower" "${programs[-1]}"

[ "$failures" -eq 0 ]
