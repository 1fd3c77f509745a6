#!/bin/bash
# `beach` shows, compares and exports a string in chunks exactly like a plain string, in a directory
# and through --connect.
if [ ! -x "$BEACHDB_BIN_DIR/beachd" ]; then
  echo "skipped: this build has no beachd"
  exit 0
fi
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
start_beachd log --dir served

text=$(seq -s , 2000)
redis-cli -p "$port" > filled << EOF
APPEND dense $text
SETRANGE sparse 20000 end
PEXPIREAT sparse 4000000000123
SET z small
BEACH.CHECKPOINT $work/chunks
EOF
check "the server accepts the data" "<exit 1>" grep ERR filled

views() {  # --db DIRECTORY | --connect ADDRESS
  beach "$@" get dense
  beach "$@" get --raw sparse
  beach "$@" --json get sparse
  beach "$@" scan --reverse
  beach "$@" count
  beach "$@" export --format jsonl -
  beach "$@" export --format rdb - | tail -c +10
}
views --connect "127.0.0.1:$port" > remote-chunks
redis-cli -p "$port" > replaced << EOF
BITOP OR dense dense
BITOP OR sparse sparse
PEXPIREAT sparse 4000000000123
BEACH.CHECKPOINT $work/plain
EOF

check "the first copy has chunks" "*a string with 20003 bytes*" beach --db chunks history sparse
check "explain describes them" "*a string with 20003 bytes*" beach --db chunks explain get sparse
check_same "a directory" views --db chunks == views --db plain
check_same "a server" cat remote-chunks == views --connect "127.0.0.1:$port"
check "diff finds no difference" "" beach diff chunks plain
check "verify accepts the chunks" "all is well*" beach --db chunks verify
check "a condition that fails" "*another value*<exit 1>" beach --db chunks put dense x --if-equals y
check "a condition that holds" "" beach --db chunks put dense x --if-equals "$text"
[ "$failures" = 0 ]
