#!/bin/bash
# Tests each --ttl of `beach backup recover` after an accident that lasts longer than some TTLs.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

cli() { redis-cli -p "$port" "$@"; }
run() { cli > /dev/null; }
recover() { beach backup recover archive --connect "127.0.0.1:$port" --to "$bad" --yes "$@"; }
now_ms() { date +%s%3N; }
position() {  # Prints the position of the present state, once it is archived.
  local answer
  until mapfile -t answer < <(cli BEACH.ARCHIVED 0) && [ "${answer[3]}" = 0 ]; do :; done
  echo "${answer[1]}:${answer[2]}"
}
expiry_times() {  # PREFIX
  cli PEXPIRETIME "$1long"
  cli HPEXPIRETIME "$1long-hash" FIELDS 2 long lasting
  cli PEXPIRETIME "$1lasting"
}
within() { [ "$1" -le "$2" ] && [ "$2" -le "$3" ] || echo "$2 is not between $1 and $3"; }

far_ms=4000000000000
# The clock of the TTLs and the dates in the archive may differ a little.
tolerance_ms=100

start_beachd log --dir db --archive archive --archive-interval 100ms
await_line log 'has base 1'
# The brief TTLs must end after the accident has begun, so a slow machine needs longer ones.
for ((ttl_ms = 600; ; ttl_ms *= 2)); do
  near_ms=$(($(now_ms) + ttl_ms))
  run << EOF
SET brief old PXAT $near_ms
SET long old PXAT $far_ms
SET lasting old
HSETEX brief-hash PXAT $near_ms FIELDS 1 brief old
HSETEX long-hash PXAT $far_ms FIELDS 1 long old
HSET long-hash lasting old
SET overwritten old PXAT $near_ms
EOF
  good=$(position) good_ms=$(now_ms)
  until [ "$(now_ms)" -gt "$good_ms" ]; do :; done
  cli DEL brief long lasting brief-hash long-hash > /dev/null
  begun_ms=$(now_ms)
  ((begun_ms + tolerance_ms >= near_ms)) || break
done
until [ "$(cli EXISTS overwritten)" = 0 ]; do :; done
cli SET overwritten oops > /dev/null
bad=$(position)
good_time=$(date -u -d "@${good_ms:0:-3}.${good_ms: -3}" +%FT%T.%3NZ)

for from in "$good" "$good_time"; do
  check "none from $from" "*restored 6 keys, removed 0; 0 conflicts" \
    recover --from "$from" --ttl none --into-prefix "none:$from:"
  check "removes the TTLs" "-1 -1 -1 -1" expiry_times "none:$from:"
  check "also of the keys that have expired" "old old" cli MGET "none:$from:"{brief,overwritten}
  check "and of such fields" old cli HGET "none:$from:brief-hash" brief

  started_ms=$(now_ms)
  check "remaining from $from" "*restored 6 keys, removed 0; 0 conflicts" \
    recover --from "$from" --ttl remaining --into-prefix "remaining:$from:"
  # A position stands for the last moment before the next write.
  earliest_ms=$((far_ms + started_ms - begun_ms - tolerance_ms))
  latest_ms=$((far_ms + $(now_ms) - good_ms + tolerance_ms))
  mapfile -t times < <(expiry_times "remaining:$from:")
  check "gives a key the time that it had left" "" within "$earliest_ms" "${times[0]}" "$latest_ms"
  check "and a field" "" within "$earliest_ms" "${times[1]}" "$latest_ms"
  check "and adds no TTL" "-1 -1" echo "${times[@]:2}"
done

check "the default" "*removed *overwritten  (its old TTL has ended)*restored 3 keys, removed 1; 0 conflicts, 2 expired in the meantime*" \
  recover --from "$good" --list
check "keeps the old times" "$far_ms $far_ms -1 -1" expiry_times ""
check "and leaves the expired keys absent" 0 cli EXISTS brief brief-hash overwritten
[ "$failures" = 0 ]
