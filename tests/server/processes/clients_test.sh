#!/bin/bash
# Tests unmodified Redis client libraries. Each one connects, pipelines commands, runs a transaction,
# sees a key expire, and continues after a server restart without logging anything.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
clients=$root/tests/server/processes/clients
start_beachd log --dir db

# Test the clients from Debian, and the newest versions if they are installed.
tools=("$(dirname "$(command -v redis-cli)")")
pythons=(/usr/bin/python3)
if newest=$root/build/conda/clients/bin && [ -d "$newest" ]; then
  tools+=("$newest") pythons+=("$newest/python")
else
  echo "left out: the clients of conda-forge are missing: make test-all installs them with micromamba"
fi

count_lines() { "$@" | wc -l; }
for bin in "${tools[@]}"; do
  cli=("$bin/redis-cli" -p "$port") name=$("$bin/redis-cli" --version)
  check "$name" "OK QUEUED QUEUED OK 100" "${cli[@]}" -3 <<< $'MULTI\nSET t 1 EX 100\nTTL t\nEXEC'
  check "$name --pipe" "*errors: 0, replies: 5000" "${cli[@]}" --pipe < <(seq 5000 | sed 's/.*/SET k& v/')
  check "$name --scan" 1111 count_lines "${cli[@]}" --scan --pattern 'k1*'
  check "its redis-benchmark" '"test",*"MSET (10 keys)"*' \
    "$bin/redis-benchmark" -p "$port" --csv -n 200 -t ping,set,get,incr,mset
done
if [ -x "$newest/redis-server" ]; then
  "$newest/redis-server" --port 0 --unixsocket "$work/redis.sock" --save "" > redis.log &
  redis=$!
  server=$redis await_line redis.log "eady to accept"
  check "beach names a Redis" "*a Redis or Valkey server*<exit 4>" beach --connect ./redis.sock get conch
  kill "$redis"
  wait "$redis"
fi
check "the example" "spiral*" "$BEACHDB_BUILD_DIR/client_example" "127.0.0.1:$port"
if [ -x "$BEACHDB_BIN_DIR/bench_load" ]; then
  check "an open loop sends what is due" '{"requests":200,*"set":*' \
    bench_load --connect "127.0.0.1:$port" --get 1 --set 1 --order zipf --rate 1000 --pipeline 2 --ms 200
fi

# The client program prints "restart" to request a restart, and then waits for a line of input.
through_a_restart() {
  redis-cli -p "$port" FLUSHALL > /dev/null
  rm -f in
  mkfifo in
  : > said
  { "${@:2}" "$port" <> in || echo "restart: failed"; } >> said 2>&1 &
  local client=$!
  await_line said restart
  stop_beachd KILL || true
  start_beachd log --dir db --port "$port"
  echo 1<> in
  wait "$client"
  check "$1" "restart done" cat said
}
cc -o hiredis "$clients/hiredis.c" -lhiredis
through_a_restart hiredis ./hiredis
# PYTHONPATH may select yet another version of redis-py.
for python in "${pythons[@]}"; do
  name="redis-py $("$python" -c 'import redis; print(redis.__version__)')"
  through_a_restart "$name" "$python" -W error "$clients/redis_py.py"
done
export NODE_PATH=$root/build/clients/node_modules
for library in ioredis redis; do
  [ -d "$NODE_PATH/$library" ] || { echo "left out: $library is missing: run scripts/setup/install-npm-packages"; continue; }
  through_a_restart "$library of npm" node "$clients/node.cjs" "$library"
done
stop_beachd

[ "$failures" -eq 0 ]
