#!/bin/bash
# Tests the options of the archive, and a real server whose archive is a directory.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

check "hours and days" '*archive-base-interval = "36h" archive-keep = "2d"*' \
  beachd --archive backup --archive-base-interval 36h --archive-keep 48h --check-config
check "a released duration keeps its unit" '*idle-timeout = "24h"*' beachd --idle-timeout 1d --check-config
check "too short a history" "*archive-keep: expected*from 1h to 3650d*<exit 2>" beachd --archive-keep 59m --check-config
check "an option without an archive" "*warning: archive-keep is ignored*" beachd --archive-keep 1d --check-config
check "a missing key file" "*archive-key-file: cannot read*<exit 2>" beachd --archive-key-file absent --check-config
mkdir inner && ln -s inner link
for address in inner inner/backup ./other/../inner/backup link/backup; do
  check "the archive $address is inside the data directory" "*inside the data directory*<exit 2>" \
    beachd --dir inner --archive "$address" --check-config
done
check "a neighbour with a longer name" "dir = *" beachd --dir inner --archive inner-backup --check-config
check "the check creates nothing" "inner link" ls
ln -s loop loop
check "a directory that cannot be read does not prevent a start" "dir = *" beachd --archive loop/backup --check-config

timeline() { redis-cli -p "$port" INFO persistence | sed -n 's/^archive_timeline:\([0-9a-f]*\).*/\1/p'; }
start_beachd log --dir db --archive backup
await_line log 'has base 1'
original=$(timeline)
check "the status" '*"messages":?"all is well"?*"archive":{"url":"*backup","timeline":"'"$original"'","problem":null,*' \
  curl --silent "http://127.0.0.1:$http_port/status"
check "beach stats" "*archive: *backup, timeline $original, restorable from 2*" beach --connect "127.0.0.1:$port" stats
restores_from() { beach backup restore backup "first-$1" --at "$2"; }
check "the start in the statistics can be restored" "restored timeline $original*" restores_from stats \
  "$(beach --connect "127.0.0.1:$port" stats | sed -n 's/.*restorable from \([^ ]*\) .*/\1/p')"
start_ms=$(curl --silent "http://127.0.0.1:$http_port/status" | jq .archive.restorable_from_ms)
check "the start in INFO is rounded up" "*archive_restorable_from_time:$(((start_ms + 999) / 1000))?*" \
  redis-cli -p "$port" INFO persistence
check "a base needs a server" "*use --connect*<exit 2>" beach --db db backup base
check "and says so without a database too" "*--connect is required*<exit 2>" beach backup base
check "a base on request" "requested a complete base*" beach --connect "127.0.0.1:$port" backup base
await_line log 'has base 2'
lint_metrics() { curl --silent --fail "http://127.0.0.1:$http_port/metrics" | promtool check metrics; }
check "promtool accepts the metrics" "" lint_metrics

# The keys are made up, and no file of the user is read. The endpoint is this test's own server,
# which counts its connections.
unset "${!AWS_@}"
export AWS_SHARED_CREDENTIALS_FILE=$work/none AWS_CONFIG_FILE=$work/none AWS_ENDPOINT_URL=http://127.0.0.1:$port
connections() { redis-cli -p "$port" INFO stats | sed -n 's/^total_connections_received:\([0-9]*\).*/\1/p'; }
before=$(connections)
check "a bucket without credentials" "beachd: archive: *AWS_ACCESS_KEY_ID*<exit 2>" beachd --archive s3://tidepool/shop --check-config
check "a bucket with credentials" '*archive = "s3://tidepool/shop"*' \
  env AWS_ACCESS_KEY_ID=key AWS_SECRET_ACCESS_KEY=secret beachd --archive s3://tidepool/shop --check-config
check "another kind of address" "beachd: archive: *<exit 2>" beachd --archive ftp://tidepool/shop --check-config
check "the checks send no request" "$((before + 1))" connections

check "a write" OK redis-cli -p "$port" SET conch spiral
stop_beachd

beach --db db put offline write
cp -a db copy
start_beachd log --dir db --archive backup
check "a last write" OK redis-cli -p "$port" SET last write
stop_beachd
check "the restore" "restored timeline $original *" beach backup restore backup restored
check_same "it equals the database, with the offline write" beach --db db scan == beach --db restored scan

start_beachd log --dir copy --archive backup
await_line log 'has base 1'
check "a copy starts a new timeline" "*new timeline $(timeline), because copy is a copy*" cat log
stop_beachd

start_beachd log --dir copy --archive s3://tidepool/shop
await_line log 'no credentials were found'
check "a server with data serves without its credentials" spiral redis-cli -p "$port" GET conch
stop_beachd

check "an empty server refuses to start" "*beach backup restore *backup*<exit 2>" \
  timeout 60 beachd --dir empty --archive backup --bind 127.0.0.1 --port 0 --http-port off
check "and leaves its directory ready for the restore" "restored *" beach backup restore backup empty --timeline "$original"

: > renamed.toml
start_beachd log --dir before --archive second --config renamed.toml
await_line log 'has base 1'
mv before after
check "a change after a rename" OK redis-cli -p "$port" CONFIG SET archive-keep 90d
check "is remembered in the open directory" "* $((90 * 86400 * 10 ** 9)) *" cat after/ARCHIVE_KEEP
echo 'maxmemory = "1gb"' > renamed.toml
kill -HUP "$server"
await_line after/BEACHD-FLAGS '1gb\|1073741824'
check "a hash" 2 redis-cli -p "$port" HSET shell a 1 b 2
until mapfile -t answer < <(redis-cli -p "$port" BEACH.ARCHIVED 0) && [ "${answer[3]}" = 0 ]; do :; done
check "nothing misses the old path" "0 <exit 1>" grep -c "No such file" log
stop_beachd KILL || true

rm after/*.wal
check "the refusal for a missing WAL names the archive" "*beach backup restore *second NEW*another archive prefix*<exit 3>" \
  timeout 60 beachd --dir after --archive second --bind 127.0.0.1 --port 0 --http-port off
check "that restore has the write" "restored *" beach backup restore second whole
start_beachd log --dir whole --archive second
await_line log 'has base 1'
check "and archives to the same prefix" 2 redis-cli -p "$port" HLEN shell
stop_beachd
check "salvage names the archive, and counts the keys of clients" "*another archive prefix*: 1 key and * internal records in *" \
  beach salvage whole saved

[ "$failures" -eq 0 ]
