#!/bin/bash
# Tests that the files and the HTTP port give other accounts no more than the main port does.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
umask 022
open_to_others() { find "$@" -perm /o=rwx; }
mode() { stat -c %a "$@"; }
native() { beach --connect ./socket "$@"; }
status() { curl -sS -o /dev/null -w '%{http_code}' "${@:2}" "http://127.0.0.1:$http_port$1"; }

# ---- new files
start_beachd log --dir data --archive archive --port off --unix-socket socket --pid-file pid
await_line log "the archive has base 1"
native put card 4111-1111
redis-cli -s socket SAVE > /dev/null
native export download.rdb
native backup create --download downloaded

# ---- a server whose only guard is the mode of its socket
token=$(sed -nE 's|.*the inspector is at http://[^/]+/([0-9a-f]{32})/inspector/$|\1|p' log)
for path in /v1/keys/card /v1/range /status /inspector/api/session '/inspector/api/keys?db=0'; do
  check "$path needs the token" 403 status "$path"
  check "$path is served with it" 200 status "/$token$path"
  check "$path is not served with a part of it" 40[34] status "/${token:1}$path"
  check "$path is not served with another one" 40[34] status "/${token:1}x$path"
  check "$path is not served with an invented password" 403 status "$path" -u default:anything
done
check "the refusal names the remedy" "*the server's log*" curl -sS "127.0.0.1:$http_port/v1/range"
for path in /health /ready /metrics /inspector/ "/$token/inspector/"; do
  check "$path needs no token" 200 status "$path"
done
check "monitors can read the pid" 644 mode pid
stop_beachd

beach --db data backup create backups
beach --db data checkpoint checkpoint
beach --db data export export.jsonl
beach --db loaded load export.jsonl
beach backup restore archive restored
beach salvage data salvaged
for name in data archive download.rdb downloaded backups checkpoint export.jsonl loaded restored salvaged; do
  check "other accounts cannot use $name" "" open_to_others "$name"
done
check "the group can" "750 640" mode data data/CURRENT

start_beachd log --dir data --port off --unix-socket socket
check "a restart ends the token" 40[34] status "/$token/v1/range"
stop_beachd
printf 'user %s ~* +@all\n' 'default off' 'shop on >secret' 'guest on nopass' > users.acl
start_beachd log --dir data --port off --unix-socket socket --aclfile users.acl
check "a login needs no token" 200 status /v1/range -u shop:secret
check "unless its user has no password" 403 status /v1/range -u guest:anything
stop_beachd

# ---- existing files
restart_with_open_files() {  # DIRECTORY [OPTION...]
  chmod -R o+rX "$1"
  start_beachd log --dir "$@"
  stop_beachd
}
restart_with_open_files loaded
check "the server closes its own folder" 750 mode loaded
check "and says so" "*can no longer read*" cat log

restart_with_open_files data
check "a directory with a snapshot may be that of Redis" "755 644" mode data data/dump.rdb
check "the server closes its files there" "" open_to_others data/CURRENT data/*.sst
restart_with_open_files checkpoint --redis-dir checkpoint
check "it leaves Redis's directory open" "755 640" mode checkpoint checkpoint/CURRENT
restart_with_open_files loaded --unix-socket loaded/socket
check "and one with the socket" "755 640" mode loaded loaded/CURRENT
chmod 1777 salvaged
restart_with_open_files salvaged
check "and a shared one too" "1777 640" mode salvaged salvaged/CURRENT

: > old.log
beachd --dir loaded --port 0 --http-port off --log-file old.log &
server=$!
await_line old.log "is ready"
check "the log, which may hold the token, is closed" 640 mode old.log
stop_beachd

# ---- root in the directory of a service
if [ "$(id -u)" = 0 ] && chown -R nobody loaded 2> /dev/null; then
  beach --db loaded put whelk banded
  check "the service can read what root has created" "" find loaded -user root ! -group "$(id -g nobody)"
else
  echo "left out: only root can create files for another user"
fi

[ "$failures" -eq 0 ]
