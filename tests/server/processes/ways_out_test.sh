#!/bin/bash
# Lists every way by which data can leave, as docs/operations/security.md does for operators. The test
# runs a server and the tools with all such features, and fails on each option, socket and file that
# the list lacks. other_accounts_test.sh covers existing files, and a server without a TCP port.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
inspector=
trap 'kill $inspector 2> /dev/null || true; stop_beachd KILL || true; rm -rf "$work"' EXIT

# ---- the list
resp_ports=(port plain-port redis-cluster-port)  # need a login
other_ports=(http-port peer-port sentinel-port)  # need a login, need the secret, and have no data
# Only the owner and the group can use the paths that these options name.
written_paths=(dir redis-dir archive unix-socket log-file)
open_paths=(pid-file)  # has no data
read_paths=(password-file users-file tls-cert tls-key tls-client-ca peer-secret-file peer-ca archive-key-file)
# The tools create these for the owner and the group, and nothing else in HOME or TMPDIR.
tool_paths=(export.jsonl export.rdb downloaded backups checkpoint restored loaded copied salvaged
  home/.beach_history)

sorted() { printf '%s\n' "$@" | sort -u; }
# shellcheck disable=SC2016  # The backticks belong to Markdown.
options_with_places() {
  sed -nE 's/^\| `([a-z-]+)` \|.*\| (`0` to `65535`, or `off`|`(DIR|FILE|PATH|URL)`) \|.*/\1/p' \
    "$root/docs/reference/options.md" | sort
}
ways=("${resp_ports[@]}" "${other_ports[@]}" "${written_paths[@]}" "${open_paths[@]}")
check_same "the list has each option with a port or a path" options_with_places == sorted "${ways[@]}" "${read_paths[@]}"
sed -n '/^## Who can reach the data/,/^## [^W]/p' "$root/docs/operations/security.md" > manual
for name in "${ways[@]}"; do check "the manual lists $name" "" grep -qF "\`$name\`" manual; done

# ---- a server with every way out, whose paths are named after their options
umask 022
in=$work/in
mkdir "$in" out out/home out/tmp
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
  -keyout "$in/key.pem" -out "$in/cert.pem" 2> /dev/null
openssl rand -hex 32 > "$in/secret"
openssl rand -hex 32 > "$in/archive.key"
echo sandy-password > "$in/password"
cd out
mkdir -m 750 redis-dir
export HOME=$PWD/home TMPDIR=$PWD/tmp BEACH_PASSWORD=sandy-password
unset BEACH_HISTORY
flags=(--cluster init --password-file "$in/password" --peer-secret-file "$in/secret" --appendonly yes
  --tls-cert "$in/cert.pem" --tls-key "$in/key.pem" --archive-key-file "$in/archive.key"
  --job-queues huey --log-level debug --hide-user-data-from-log yes)
for name in "${resp_ports[@]}" "${other_ports[@]}"; do flags+=("--$name" 0); done
for name in "${written_paths[@]}" "${open_paths[@]}"; do flags+=("--$name" "$name"); done
beachd --bind 127.0.0.1 "${flags[@]}" &
server=$!
await_line log-file "is ready"

admin() { REDISCLI_AUTH=$BEACH_PASSWORD redis-cli -s unix-socket "$@"; }
native() { beach --connect ./unix-socket "$@"; }
port_of() { admin CONFIG GET "$1" | tail -n 1; }
native cluster status --wait 60 > /dev/null
native put private-key private-value
admin RPUSH private-queue private-job > /dev/null
admin BLPOP private-queue 0 > /dev/null
await_line log-file "a blocking pop"
admin SAVE > /dev/null
bases=$(grep -c "the archive has base" log-file || true)
native backup base > /dev/null
await_line log-file "the archive has base" $((bases + 1))

# ---- sockets
listeners_of() {  # PID; prints each socket on which the process can be reached
  find "/proc/$1/fd" -lname 'socket:*' -printf '%l\n' 2> /dev/null | tr -dc '0-9\n' > "$work/inodes" || true
  local address table
  for table in "/proc/$1/net/"{tcp,tcp6,udp,udp6,raw,raw6,unix}; do
    [ ! -r "$table" ] || awk -v kind="${table##*/}" '
      NR == FNR { own[$1]; next }
      kind == "unix" { if ($7 in own && $4 == "00010000") print $8; next }
      $10 in own && (kind !~ /tcp/ || $4 == "0A") { print kind ":" $2 }' "$work/inodes" "$table"
  done | while read -r address; do
    if [[ $address == tcp:0100007F:* ]]; then echo "loopback:$((16#${address##*:}))"; else echo "${address##*/}"; fi
  done | sort
}
listed=(unix-socket)
for name in "${resp_ports[@]}" "${other_ports[@]}"; do listed+=("loopback:$(port_of "$name")"); done
check_same "the server listens only where the list says" listeners_of "$server" == sorted "${listed[@]}"

stranger() {  # OPTION COMMAND...
  local tls=(--tls --insecure)
  [[ $1 != plain-port && $1 != peer-port ]] || tls=()
  timeout 60 redis-cli "${tls[@]}" -p "$(port_of "$1")" "${@:2}"
}
for name in "${resp_ports[@]}"; do
  check "$name needs a login" "NOAUTH*" stranger "$name" GET private-key
done
check "so does the socket" "NOAUTH*" redis-cli -s unix-socket GET private-key
check "the Sentinel port has no data" "ERR*" stranger sentinel-port GET private-key
check "the peer port serves no client" "*rror*<exit 1>" stranger peer-port GET private-key
status() { curl -sSk -o /dev/null -w '%{http_code}' "https://127.0.0.1:$(port_of http-port)$1"; }
for path in /v1/keys/private-key /v1/range /status /metrics '/inspector/api/keys?db=0'; do
  check "$path needs a login" 401 status "$path"
done

# ---- the tools
key=(--key-file "$in/archive.key")
native export export.jsonl
native export export.rdb
native backup create --download downloaded --force
beach backup verify archive "${key[@]}"
beach backup restore archive restored "${key[@]}"
beach --db loaded load export.jsonl
beach --db loaded backup create backups
beach --db loaded checkpoint checkpoint
beach backup restore backups copied
beach salvage loaded salvaged
# Only a terminal has a history.
printf 'get private-key\nquit\n' | script -qec "beach --db loaded repl" /dev/null > /dev/null

mkfifo "$work/address"
beach --db loaded inspect > "$work/address" &
inspector=$!
read -r _ _ _ _ url < "$work/address"
address=${url#http://*:}
check "beach inspect has one port" "loopback:${address%%/*}" listeners_of "$inspector"
check "which serves its printed address" "*private-key*" curl -sS "${url}api/keys?db=0"
check "and no other" "*token is missing*" curl -sS "${url%/*/inspector/}/inspector/api/keys?db=0"

# ---- files, the log and the archive's objects
# The server inherits the descriptors of this shell, such as the log of ctest.
outside_files() { find "/proc/$server/fd" -mindepth 1 ! -name '[012]' -lname '/*' ! -lname "$(pwd -P)/*" ! -lname '/dev/*' ! -lname '/proc/*' -printf '%l\n' 2> /dev/null | grep -vxFf <(readlink "/proc/$$/fd/"*) || true; }
check "the server has no file open elsewhere" "" outside_files
created() { find . home tmp -mindepth 1 -maxdepth 1 ! -name home ! -name tmp | sed 's|^\./||' | sort; }
check_same "the list has each created file" created == sorted "${written_paths[@]}" "${open_paths[@]}" "${tool_paths[@]}"
check "other accounts can use none with data" "" find "${written_paths[@]}" "${tool_paths[@]}" -perm /o=rwx
stop_beachd
check "nor after a stop" "" find dir redis-dir archive -perm /o=rwx
check "the log and the encrypted archive show no data" "<exit 1>" grep -rl 'private-' log-file archive
check "no file has the password" "<exit 1>" grep -rl "$BEACH_PASSWORD" .

[ "$failures" -eq 0 ]
