#!/bin/bash
# Tests `beach inspect` on a closed database, beside a writer, and on the directory of a server.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
inspector=
trap 'kill $inspector 2> /dev/null || true; stop_beachd KILL || true; rm -rf "$work"' EXIT

inspect() {  # DIRECTORY; sets $url
  [ -z "$inspector" ] || kill "$inspector"
  rm -f address && mkfifo address
  beach --db "$1" inspect > address &
  inspector=$!
  read -r _ _ _ _ url < address
}
api() { curl -sS "${url}api/$1" | jq -c "$2"; }  # ROUTE FILTER
status() { curl -sS -o /dev/null -w '%{http_code}' "$@"; }
# A view is replaced at most four times a second, so a write shows up after a few requests.
eventually() {  # ROUTE CONDITION
  local deadline=$((SECONDS + 30))
  until [ "$(api "$1" "$2")" = true ]; do [ $SECONDS -lt $deadline ] || return 1; done
}

check "a directory without a database" "*holds no database*<exit 2>" beach --db absent inspect
beach --db shells put conch spiral
beach --db shells --hex put ffff00ff 00
check "an address for other machines" "*--insecure*<exit 2>" beach --db shells inspect --bind 0.0.0.0
files() { find shells -type f -printf '%p %s %T@\n' | sort; }
files > before

inspect shells
check "it listens on loopback" "http://127.0.0.1:*/inspector/" echo "$url"
check "the port alone gives no data" 403 status "${url%/*/inspector/}/inspector/api/keys"
check "the page" "*<html*" curl -sS "$url"
check "the mode" '\["directory","raw"\]' api session '[.mode, .databases[0]]'
check "all keys" '"conch" "\\\\xff\\\\xff\\\\x00\\\\xff"' api keys '.items[].key'
check "the overview" '\[2,null,null\]' api overview '[.engine.tables, .writer, .counters]'
number=$(api tree '.tables[-1][0]')
check "a table" '"written by flush*' api "table?number=$number" .origin
check "its blocks" '"ok"' api "blocks?number=$number" '.blocks[].state'
check "its entries" '"spiral"' api "entries?number=$number&block=0" '.entries[].value'
check "its bytes" '"checksum*' api "bytes?number=$number&part=0" '.lines[-1].meaning'
check "a read" '"value"' api "explain?key=conch" .answer
check "the events" '"manual" "manual"' api events '.events[].reason // empty'
check "a search" '"conch"' api "search?pattern=*nc*&type=string" '.items[].key'
check "the sizes" '\[2,16,true\]' api usage '.ungrouped | [.keys, .bytes, .bytes_exact]'
check "no archive" null api overview .archive
for route in samples clients commands; do check "no $route" 404 status "${url}api/$route"; done
check "no slow log" 404 status "${url}api/slowlog"
check "a foreign host name" 403 status -H "Host: example.org" "${url}api/keys"
check "no other method" 405 status -X POST "${url}api/keys"
check_same "no file has changed" cat before == files

beach --db shells put whelk banded
check "a writer that has come and gone" "" eventually "value?key=whelk" '.value == "banded"'

head -c 17M /dev/zero | beach --db shells put huge --from-file -
check "a huge value" "" eventually "value?key=huge" '.next == "65536"'
values=$(api tree '.tables[] | select(.[7] == "values")[0]')
check "its block is not read" '*"too large"*' api "blocks?number=$values" '.blocks[].state'

start_beachd log --dir served
inspect served
check "the writer" '"pid * (beachd) *' api overview .writer
check "an empty database" '\[\]' api "keys?db=0" .items
beach --connect "127.0.0.1:$port" --select 3 put tide low
check "a write that is only in the WAL" "" eventually "value?db=3&key=tide" '.value == "low"'
check "the number of keys" '\["3",1,true\]' api databases '.databases[3] | [.db, .keys, .exact]'
check "the server's databases" 17 api session '.databases | length'
check "the server names its own page" "*the inspector is at http://*/inspector/*" cat log
check "not through --connect" "*HTTP port*<exit 2>" beach --connect "127.0.0.1:$port" inspect

[ "$failures" -eq 0 ]
