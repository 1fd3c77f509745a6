#!/bin/bash
# `beach` shows, compares, verifies, exports and loads collections of every type in both layouts, in
# a directory and through --connect. The server's own replies are the reference for the contents.
if [ ! -x "$BEACHDB_BIN_DIR/beachd" ]; then
  echo "skipped: this build has no beachd"
  exit 0
fi
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
start_beachd log --dir served --notify-keyspace-events Ex
cli() { redis-cli -p "$port" "$@"; }
remote() { beach --connect "127.0.0.1:$port" "$@"; }

# The large collections have a body, and need two chunks.
many=$(seq -s ' ' 300)
pairs=$(seq 300 | sed 's/.*/& m&/' | tr '\n' ' ')
{
  cat << EOF
SET string text
HSET hash a 1 "\\xff\\x00" "line\\n"
RPUSH list x "" x
SADD set 2 1 z
ZADD zset -inf low 0.1 tenth 1e300 high
HSET big-hash $pairs
RPUSH big-list $many
LPUSH big-list left
LINSERT big-list BEFORE 100 inserted
SADD big-set $many
ZADD big-zset $pairs
RPUSH "" $many
XGROUP CREATE empty-stream g 0 MKSTREAM
EOF
  seq 260 | sed 's/.*/XADD stream &-1 n &/'
  cat << EOF
XGROUP CREATE stream g 0
XREADGROUP GROUP g ann COUNT 3 STREAMS stream >
XREADGROUP GROUP g bob COUNT 2 STREAMS stream >
XGROUP CREATECONSUMER stream g idle
XGROUP CREATE stream late \$
XDEL stream 2-1 260-1
PEXPIREAT hash 4000000000123
PEXPIREAT big-list 4000000000456
SCRIPT LOAD "return 7"
EOF
} | cli > filled
check "the server accepts the data" "<exit 1>" grep ERR filled

contents() {  # DATABASE
  cli -n "$1" HGETALL big-hash | paste - - | sort
  cli -n "$1" SMEMBERS big-set | sort
  cli -n "$1" --no-raw << EOF | grep -v radix
DBSIZE
GET string
HGETALL hash
LRANGE list 0 -1
SMEMBERS set
ZRANGE zset 0 -1 WITHSCORES
LRANGE big-list 0 -1
LRANGE "" 0 -1
ZRANGE big-zset 0 -1 WITHSCORES
XINFO STREAM stream FULL COUNT 0
XINFO STREAM empty-stream FULL
PEXPIRETIME hash
PEXPIRETIME big-list
EOF
}
contents 0 > expected

check "get" "hash of 2 elements, expires at 4000000000.123 a  1 *" remote get hash
check "get as JSON" '{"key":"list","found":true,"type":"list","count":3,"elements":?"x","","x"?}' \
  beach --db served --json get list
check_same "get on both paths" remote get stream == beach --db served get stream
check "a scan is bounded" "big-list  (list of 302 elements, *) left, 1, *, 9, ..." remote scan --prefix big-l
check_same "scan on both paths" remote scan --from a --reverse == beach --db served scan --from a --to "~" --reverse
check "count hides the server's records" "12 records*" beach --db served count
check "so does a reverse scan" "*list of 300*" beach --db served scan --reverse --limit 1
check "unless they are asked for" "7 records*" beach --db served --hex count --prefix ffff6f
check "explain" "*metadata of a set with 300 elements, stored in body*" beach --db served explain get big-set
check "history" "*metadata of a set with 3 elements, packed*" remote history set
for format in tsv csv; do
  check "$format refuses" "*'big-hash' holds a hash*--format jsonl or batches*<exit 2>" remote export "no.$format" --from a
done

for format in jsonl batches; do
  beach --db served export "local.$format" > /dev/null
  check "scripts are reported" "*stored scripts were not exported*" remote export "remote.$format"
  for source in local remote; do
    copy=$source-$format
    check "$copy loads" "*loaded*" beach --db "$copy" load "$source.$format"
    check "$copy loads again" "*loaded*" beach --db "$copy" load "$source.$format"
    check "$copy is sound" "all is well*" beach --db "$copy" verify
    check "$copy is equal" "" beach diff served "$copy"
    beach --db "$copy" export "again.$copy" --format "$format" > /dev/null
    cli SCRIPT FLUSH > /dev/null
    check "$copy loads into a server" "*loaded*" remote --select 1 load "again.$copy"
    check_same "$copy has the same contents" cat expected == contents 1
    if [ $source = local ]; then
      check "scripts travel" 7 cli EVALSHA "$(printf 'return 7' | sha1sum | cut -c1-40)" 0
    fi
    cli -n 1 FLUSHDB > /dev/null
  done
  cli SCRIPT LOAD "return 7" > /dev/null
done
cli FUNCTION LOAD $'#!lua name=old\nredis.register_function("f", function() return 7 end)' > /dev/null
beach --db served export range.batches --from s > /dev/null
check "a range of keys has no scripts or functions" "0 <exit 1>" grep -ac 'return 7' range.batches
cli FUNCTION FLUSH > /dev/null
check "loading into a server twice" "loaded 12 records*" remote load remote.jsonl
check_same "duplicates nothing" cat expected == contents 0
check "the server is sound" "all is well*" remote verify

# A load that stops within a list resumes from the list's first chunk.
remote export list.jsonl --prefix big-list 2> /dev/null > /dev/null
head -1 list.jsonl > cut.jsonl
check "a missing part is refused" "*part 1 is missing; nothing was stored*<exit 2>" beach --db cut load cut.jsonl
check "an interrupted load" "*only in part*<exit 2>" beach --db cut load cut.jsonl --resume
check "is resumed" "loaded 1 record*" beach --db cut load list.jsonl --resume
check_same "without duplicates" remote get big-list == beach --db cut get big-list

load_line() { echo "$2" | beach --db "$1" load - --format jsonl; }
load_line one '{"key":"k","type":"list","elements":["a","b"]}' > /dev/null
load_line other '{"key":"k","type":"list","elements":["b","a"]}' > /dev/null
check "diff sees the order of a list" "- k*a, b + k*b, a <exit 1>" beach diff one other
beach --db one put k plain
check "put replaces a collection" plain beach --db one get k
check "a preview is not loaded" "*may omit elements*<exit 2>" load_line bad "$(remote --json scan --prefix big-s)"
check "a bad score" "*numeric score*<exit 2>" load_line bad '{"key":"k","type":"zset","elements":[["m","nan"]]}'
check "a repeated member" "*'m' occurs twice*<exit 2>" load_line bad '{"key":"k","type":"set","elements":["m","m"]}'
check "an unknown group" "*before its own row*<exit 2>" \
  load_line bad '{"key":"k","type":"stream","elements":[["consumer","g","c","1",""]]}'

beach --db cut --hex delete-range --prefix ffff65 > /dev/null
check "verify finds a missing body" "*damaged*big-list*<exit 1>" beach --db cut verify
printf '\xff\xffe12345678\tmine\n' | beach --db embedded load - --format tsv > /dev/null
check "an embedder keeps the reserved prefix" "*mine" beach --db embedded export --format tsv
check "and is sound" "all is well*" beach --db embedded verify
printf 'a\t1\n\xff\xffno:job-queues-hold\t1m\n' | beach --db left load - --format tsv > /dev/null
check "an export omits the stored options of a cluster" "a?1" beach --db left export --format tsv

# These names are too long for the keys of the engine.
long=$(printf '%070000d' 0)
cli -n 2 > /dev/null << EOF
HSET hash ${long}a 1 short 2
SADD set ${long}a ${long}b
ZADD zset 0 ${long}b 0 ${long}a 0 short
ZADD one-member 1 $long
EOF
long_names() { printf 'HGET hash %sa\nSORT set ALPHA\nZRANGE zset 0 -1\nZRANGE one-member 0 -1\n' "$long" | cli -n "$1"; }
check "long names are exported" "*4 records*" remote --select 2 export long.jsonl
check "and loaded into a directory" "loaded 4 records*" beach --db long load long.jsonl
check "which is sound" "all is well*" beach --db long verify
beach --db long export long.batches --format batches > /dev/null
check "and loaded into a server" "loaded 4 records*" remote --select 3 load long.batches
check_same "without a change" long_names 2 == long_names 3

# The server is gone before it can remove the fields.
stop_beachd
start_beachd log --dir expiring
cli > /dev/null << EOF
HSET session user ada
HSETEX session PX 3000 FIELDS 1 token abc
HSETEX visit PX 3000 FIELDS 1 page home
SET witness 1 PX 3000
EOF
stop_beachd KILL || true
while beach --db expiring get witness &> /dev/null; do sleep 0.1; done
check "get omits an expired field" "hash of 1 element user  ada" beach --db expiring get session
check "and a hash whose fields have all expired" "*no such key*<exit 1>" beach --db expiring get visit
check "and so does scan" "session  (hash of 1 element) user ada" beach --db expiring scan

[ "$failures" = 0 ]
