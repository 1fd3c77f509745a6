#!/bin/bash
# Tests `beach backup recover` with a real server and its archive.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

cli() { redis-cli -p "$port" "$@"; }
run() { cli > /dev/null; }
recover() { beach backup recover archive --connect "127.0.0.1:$port" "$@"; }
contents() { beach --connect "127.0.0.1:$port" --select 0 export --format jsonl --force 2> /dev/null | cksum; }
position() {  # Prints the position of the present state, once it is archived.
  local answer
  until mapfile -t answer < <(cli BEACH.ARCHIVED 0) && [ "${answer[3]}" = 0 ]; do :; done
  echo "${answer[1]}:${answer[2]}"
}

start_beachd log --dir db --archive archive --archive-interval 100ms
await_line log 'has base 1'
run << EOF
MSET user:1 ada user:2 bob "[a,b]" brackets "" empty "\\xff\\n" binary
HSETEX user:3 EX 9999 FIELDS 1 name cleo
SADD set a b
ZADD zset 0.1 a inf b
RPUSH list $(seq -s ' ' 5000)
SETBIT bitmap 10000000 1
XADD stream 1-1 a b
XGROUP CREATE stream group 0
XREADGROUP GROUP group worker STREAMS stream >
EXPIRE set 9999
SELECT 3
SET user:1 third
EOF
original=$(contents) good=$(position)
cp -r archive old-copy
printf 'DEL user:1 [a,b]\nMSET user:2 oops user:new oops\nHSET user:3 name oops\nLSET list 7 oops\nSETBIT bitmap 7 1\n' | run
spoiled=$(contents) bad=$(position)
accident=(--from "$good" --to "$bad")

check "a dry run" "*would restore 6 keys, remove 1; 0 conflicts*add --yes*" recover "${accident[@]}"
check "lists what it would do" "*restore   db 0  user:1*remove    db 0  user:new*" \
  recover "${accident[@]}" --key user:1 --key user:new --list
check "writes nothing" "$spoiled" contents
check "patterns and keys add up" "*would restore 4 keys, remove 0*" \
  recover "${accident[@]}" --match 'user:[12]' --match 'l*' --key '[a,b]'
check "kinds of change" "*would restore 2 keys, remove 1*" recover "${accident[@]}" --only deleted --only created
check "the other kinds are counted" "*--only leaves out 5 keys*" recover "${accident[@]}" --only deleted
check "only changed keys" "*would restore 4 keys, remove 0*" recover "${accident[@]}" --only changed
check "a dry run in JSON" '{"keys":??,*"dry_run":true,"complete":true,"restored":6,"removed":1,*' recover "${accident[@]}" --json
check "a dry run with --read-only" "*would restore 6 keys*" recover "${accident[@]}" --read-only
check "--read-only with --yes" "*only a dry run*<exit 2>" recover "${accident[@]}" --read-only --yes
check "--key is no pattern" "*no selected key*" recover "${accident[@]}" --key 'user:*'
check "the keys' own database as the target" "*own database*<exit 2>" recover "${accident[@]}" --database 0 --into-database 0
check "unless there is a prefix" "*would restore 6 keys, remove 0*" \
  recover "${accident[@]}" --database 0 --into-database 0 --into-prefix old:
check "a target for all databases" "*requires --database*<exit 2>" recover "${accident[@]}" --into-database 5
check "another database" "*no selected key*" recover "${accident[@]}" --database 3
check "another target" "*restored  db 5  old:user:2 *restored 3 keys, removed 0*" \
  recover "${accident[@]}" --match 'user:*' --database 0 --into-database 5 --into-prefix old: --ttl none --list --yes
check "has the old values" "ada bob" cli -n 5 MGET old:user:1 old:user:2
check "without TTLs" -1 cli -n 5 HTTL old:user:3 FIELDS 1 name
cli -n 5 SET old:user:2 oops > /dev/null
check "a target is not overwritten, even if it has the value of --to" "conflict  db 5  old:user:2 *<exit 1>" \
  recover "${accident[@]}" --key user:2 --database 0 --into-database 5 --into-prefix old: --yes

cli SET user:2 newer > /dev/null
check "a conflict" '{"keys":? {"outcome":"conflict","database":0,"key":"user:2",*"restored":5,"removed":1,*"conflicts":1,*<exit 1>' \
  recover "${accident[@]}" --yes --json
check "stays" newer cli SET user:2 oops GET
check "even with the value of the accident" "*user:2  (it was written later, at *1 conflict, 6 already recovered <exit 1>" \
  recover "${accident[@]}" --yes
check "--to now for a pattern" "*--undo-later-writes*<exit 2>" recover --from "$good" --to now --match 'user:*' --yes
check "resolves the conflict of one key" "*restored 1 key, removed 0; 0 conflicts" recover --from "$good" --to now --key user:2 --yes
check "all keys are back" "$original" contents
check "the recovery is undone" "*restored 5 keys, removed 2; 0 conflicts" \
  recover --from "$bad" --to now --undo-later-writes --database 0 --yes
check "exactly" "$spoiled" contents

full=$(position)
printf 'FLUSHALL\nCONFIG SET max-value-size 1mb\n' | run
interrupt() {
  mkdir scratch
  beach backup recover archive --connect "127.0.0.1:$port" "${accident[@]}" --key list --into-prefix x --temp-dir scratch --yes &
  until compgen -G 'scratch/*' > /dev/null; do kill -0 $! || break; done
  kill $!
  cli CLIENT UNPAUSE
  wait $!
}
check "the command waits for the archive" "*would restore 14 keys*" recover --from "$full" --to now
check "and warns of that end" "*--to now also undoes*" recover --from "$full" --to now
flushed_at=$(beach backup list archive | awk '$1 == "flushall" { print $2 }')
check "a start at the accident" "*written exactly at the time --from*--allow-incomplete*<exit 2>" \
  recover --from "$flushed_at" --to now
check "on request" "*warning: *written exactly*no selected key*" recover --from "$flushed_at" --to now --allow-incomplete
flush=(--from "$full" --to "$(position)")
cli CLIENT PAUSE 60000 WRITE > /dev/null
check "a signal" "*a signal has stopped*<exit 4>" interrupt
check "leaves no temporary files" "" ls scratch
hang_up() {  # Repeats a command until the signal arrives while it has temporary files.
  local code=0
  while [ "$code" != 4 ] && ! compgen -G 'scratch/*'; do
    env --default-signal=HUP beach backup "$@" archive "${flush[@]}" --temp-dir scratch > /dev/null &
    until compgen -G 'scratch/*' > /dev/null; do kill -0 $! || break; done
    kill -HUP $! || true
    wait $! && code=0 || code=$?
    [[ $code =~ ^(0|4|129)$ ]] || return "$code"
  done
  rmdir scratch && mkdir scratch
}
check "nor does a closed terminal" "*a signal has stopped*" hang_up recover --connect "127.0.0.1:$port"
check "nor does the command changes" "*a signal has stopped*" hang_up changes
check "a refused key" "failed *bitmap*max-value-size*restored 13 keys*1 failed <exit 7>" recover "${flush[@]}" --yes
cli CONFIG SET max-value-size 64mb > /dev/null
check "succeeds later" "*restored 1 key,*" recover "${flush[@]}" --yes
check "the flush is undone" "$spoiled" contents
check "in every database" third cli -n 3 GET user:1
check "the server is sound" "all is well*" beach --connect "127.0.0.1:$port" verify
check "the abandoned stage is hidden" "14 records*" beach --db db count

cli -n 9 EVAL 'for i = 1, 5000 do redis.call("SET", "many" .. i, i) end' 0 > /dev/null
many=$(position)
cli -n 9 FLUSHDB > /dev/null
check "more keys than fit into a batch" "*restored 5,000 keys, removed 0; 0 conflicts" recover --from "$many" --to "$(position)" --yes
check "are all back" 5000 cli -n 9 DBSIZE

printf 'SELECT 9\nFT.CREATE shells SCHEMA name TEXT\n' | run
indexed=$(position)
cli -n 9 FT.DROPINDEX shells > /dev/null
dropped=(--from "$indexed" --to "$(position)")
check "an index in a dry run" "restore   index shells of db 9*would restore 1 of 1 indexes*add --yes*" recover "${dropped[@]}"
check "in JSON" '*"definitions":?{"outcome":"restored","kind":"index","database":9,"name":"shells"*' \
  recover "${dropped[@]}" --yes --json
cli -n 9 FT.DROPINDEX shells > /dev/null
check "an index that was dropped again" "conflict  index shells of db 9*<exit 1>" recover "${dropped[@]}" --yes

check "no server" "*--connect is required*<exit 2>" beach backup recover archive "${accident[@]}"
check "no end" "*--to is required*<exit 2>" recover --from "$good"
check "the future" "*in the future*<exit 2>" recover --from "$good" --to 2999-01-01T00:00:00Z
check "a position beyond the end" "*<exit 2>" recover --from "$good" --to "${bad}000"
check "a reversed interval" "*<exit 2>" recover --from "$bad" --to "$good"
check "an empty prefix" "*must not be empty*<exit 2>" recover "${accident[@]}" --into-prefix ''
check "--select" "*use --database*<exit 2>" recover "${accident[@]}" --select 0
check "in history" "*use --database*<exit 2>" beach --connect "127.0.0.1:$port" --select 3 backup history archive user:1
check "in changes" "*use --database*<exit 2>" beach --connect "127.0.0.1:$port" --select 3 backup changes archive
check "an old copy of the archive" "*instead of a copy*<exit 2>" \
  beach backup recover old-copy --connect "127.0.0.1:$port" --from "$good" --to now
stop_beachd TERM
start_beachd log --dir other --archive other-archive
await_line log 'has base 1'
check "another server" "*another timeline*--allow-other-timeline*<exit 2>" recover "${flush[@]}" --yes
check "on request" "*restored 14 keys*" recover "${flush[@]}" --yes --allow-other-timeline
stop_beachd TERM
start_beachd log --dir unarchived
check "a server without an archive" "*writes no archive*<exit 2>" recover "${flush[@]}" --yes
stop_beachd TERM
beach backup restore archive restored > /dev/null
start_beachd log --dir restored --archive archive
await_line log 'has base 1'
check "positions of the earlier timeline" "*another timeline*<exit 2>" recover "${flush[@]}"
check "the history after a restore" "*no write*has other timelines*" beach backup history archive user:2
[ "$failures" = 0 ]
