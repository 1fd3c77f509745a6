#!/bin/bash
# Tests that hide-user-data-from-log keeps keys, values and arguments out of the log.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
cli() { redis-cli -p "$port" "$@" > /dev/null; }

provoke() {  # yes|no; makes the server log the word "private" in several ways
  start_beachd log --dir "db-$1" --hide-user-data-from-log "$1"
  cli CONFIG SET job-queues key:private-jobs
  cli RPUSH "it's private' and private" '{"private": 1}' private
  cli BRPOP "it's private' and private" 0
  cli EVAL "redis.log(redis.LOG_WARNING, ARGV[1])" 0 private
  await_line log "a blocking pop uses"
  await_line log "script of user"
  stop_beachd
  mkdir "redis-$1"
  # shellcheck disable=SC2016  # The dollar signs belong to RESP.
  printf '%s\r\n' '*3' '$3' SET '$7' private '$1' x '*2' '$4' LPOP '$7' private > "redis-$1/appendonly.aof"
  beachd --dir "loaded-$1" --redis-dir "redis-$1" --port 0 --http-port off --log-file log \
    --hide-user-data-from-log "$1" 2> reason || true
  cat reason >> log
}

provoke no
for line in "job-queues was changed" "a blocking pop" "script of user" "error .*LPOP" "^beachd: .*LPOP"; do
  check "by default, the line '$line' has data" "*private*" grep "$line" log
done
provoke yes
check "no line has data" "<exit 1>" grep private log
check "a failure still has its cause" "*LPOP (hidden)*WRONGTYPE*" cat reason

[ "$failures" -eq 0 ]
