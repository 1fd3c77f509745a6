#!/bin/bash
# Tests that a message returns if its client has given up on a stalled server. The socket still takes
# the reply then, and only the reset of a real TCP shows that the client has not got it.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

ask() { redis-cli -p "$port" "$@"; }

start_beachd log --dir db --job-queues-hold 1s
check "two messages" 2 ask RPUSH mail '{"to":"a"}' '{"to":"b"}'
check "a client receives the first" '{"to":"a"}' ask LPOP mail
kill -STOP "$server"
printf 'BLPOP mail 1\r\n' > "/dev/tcp/127.0.0.1/$port"
kill -CONT "$server"
await_line log 'returned the jobs of 1 unconfirmed receipt'
check "only the second returns" '{"to":"b"}' ask LRANGE mail 0 -1
stop_beachd

[ "$failures" -eq 0 ]
