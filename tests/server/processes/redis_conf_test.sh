#!/bin/bash
# Starts beachd as Redis is started, and compares its directives with those of real servers.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
peer=
daemon=
trap 'for pid in $peer $daemon; do kill -KILL "$pid" || true; done; stop_beachd KILL || true; rm -rf "$work"' EXIT

mkdir ours real first second
ln -s "$(command -v beachd)" ours/redis-server
ln -s "$(command -v beachd)" ours/valkey-server
cli() { redis-cli -s "$1/socket" --no-auth-warning "${@:2}"; }
names() { cli "$1" CONFIG GET '*' | sed -n '1~2p' | sort; }

check "the version" "Redis server v=[0-9]* beachd [0-9]*" ours/redis-server -v
check "a stale pid file may name the server itself, as in a container" "*cannot open the log file*<exit 4>" \
  bash -c 'echo $$ > stale; exec ours/redis-server --port 0 --unixsocket socket --pidfile stale --logfile absent/log'
check "a file after a flag" "*a redis.conf must precede the flags*<exit 2>" beachd --port 0 redis.conf --check-config

printf '%s\n' 'port 0' 'bind 127.0.0.1' 'unixsocket socket' 'dir first' 'save ""' 'hz 20' 'timeout 600' > first.conf
ours/valkey-server first.conf --include <(echo 'maxclients 70') - <<< 'slowlog-log-slower-than 5' > log &
server=$!
await_line log "Ready to accept connections"
check "the line has Redis's star" "1" grep -cF '* Ready to accept connections unix' log
check "no port is open" "* port=off http-port=off *" grep 'is ready' log
check "one line names the ignored directives" "*writes stay durable*: hz" grep 'tune Redis' log
printf '%s\n' 'hz 30' 'timeout 700' 'tls-auth-clients no' >> first.conf
kill -HUP "$server"
await_line log reloaded
check "a reload reads the file again, and remembers the pipes" "hz 30 maxclients 70 slowlog-log-slower-than 5 timeout 700" \
  cli first CONFIG GET hz maxclients 'slowlog-log-*' timeout
check "CONFIG GET shows the new rules of access" "tls-auth-clients no" cli first CONFIG GET tls-auth-clients
check "it reports no other change" "0 <exit 1>" grep -c 'until a restart' log

# Debian's redis-check-rdb is the whole server, and acts as one when it is called redis-server.
ln -s "$(command -v redis-check-rdb)" real/redis-server
names first > ours/names
for program in real/redis-server "$root"/build/conda/clients/bin/redis-server \
  "${VALKEY:-$root/build/conda/valkey-server/bin/valkey-server}"; do
  [ -x "$program" ] || { echo "left out: $program is missing: make test-all installs it with micromamba"; continue; }
  : > real/log
  "$program" --port 0 --unixsocket socket --dir real > real/log &
  peer=$!
  server=$peer await_line real/log "eady to accept"
  cli real CONFIG GET '*' | sed 'N; s/\n\(.*\)/ "\1"/' > real/all.conf
  check "$program lists its directives" "[1-9][0-9][0-9]" grep -c . real/all.conf
  check "each is accepted with its default" "*dir = *" beachd real/all.conf --check-config
  names real | grep -vE '^(aclfile|hash-seed|(master|primary)(auth|user)|tls-.*(cert|key)-file(-pass)?)$' > real/names
  check "CONFIG GET answers for all but the credentials" "" comm -23 real/names ours/names
  cli real SHUTDOWN NOSAVE
  wait "$peer"
  peer=
  shipped=$(dirname "$program")/../etc/redis.conf
  [ ! -e "$shipped" ] || check "its own file is accepted" "*dir = *" beachd "$shipped" --dir unused --check-config
done

printf '%s\n' 'port 0' 'bind 127.0.0.1' 'unixsocket socket' 'daemonize yes' 'supervised auto' 'pidfile pid' 'logfile log' \
  'requirepass whelk' 'masterauth whelk' 'dir second' > second.conf
start_daemon() { env -u NOTIFY_SOCKET ours/redis-server second.conf "$@"; }
check "a log that cannot be written" "*cannot open the log file*<exit 4>" start_daemon --logfile absent/log
check "a daemon gives up its streams" "" start_daemon
daemon=$(cat second/pid)
check "it is ready when the command returns" "*process_id:$daemon*" cli second -a whelk INFO server
check "a failed start reports its reason and exit code" "beachd: *<exit 5>" start_daemon --unixsocket other
check "it leaves the pid file alone" "$daemon" cat second/pid
beachd --check-config second.conf > printed 2>&1
check "the printed configuration mentions the password" "*# requirepass is set; it is not shown*" cat printed
cli second -a whelk CONFIG GET '*' >> printed
check "nothing shows it" "<exit 1>" grep whelk printed second/log
mv second/log second/log.1
kill -HUP "$daemon"
server=$daemon check "the log follows a rotation" "" await_line second/log reloaded
kill -KILL "$daemon"
daemon=

stop_beachd TERM
NOTIFY_SOCKET=$work/absent start_beachd log --dir third --daemonize yes --supervised systemd --pidfile pid
check "a supervised server stays in the foreground" "$server" cat pid
stop_beachd TERM
check "a stop removes the pid file" "" test ! -e pid
start_beachd log --dir third --pidfile absent/pid
check "a pid file that cannot be written is a warning" "*warning cannot write the pid file*" cat log

[ "$failures" -eq 0 ]
