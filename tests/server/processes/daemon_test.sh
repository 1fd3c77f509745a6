#!/bin/bash
# Tests beachd as an operator uses it: options, HTTP, TLS, reloads and a corrupt file.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

printf '\xef\xbb\xbfport = 1\r\nhttp_port = 2\r\nmemory = "1 GiB"\r\n' > a.toml
check "a flag, else the environment, else the file" '* port = "5" http-port = "4" *memory = "1gb"*' \
  env BEACHD_PORT=3 BEACHD_HTTP_PORT=4 beachd --config a.toml --port=5 --check-config
beachd --check-config > all.toml
check_same "it reads what it prints" cat all.toml == beachd --config all.toml --check-config
echo 'deadline = 5' >> a.toml
check "a mistake has its line" "*a.toml:4: deadline: expected*ms*<exit 2>" beachd --config a.toml --check-config
printf '# Redis\nport 7000\nappendonly yes\n' > redis.conf
check "a file of Redis" "*redis.conf:2: *first argument*<exit 2>" beachd --config redis.conf --check-config
check "one port for two doors" "*port and http-port are the same*<exit 2>" beachd --port 7 --http-port 7 --check-config
check "an unknown flag" "*no such option: prot*<exit 2>" beachd --prot 1 --check-config
check "not beyond loopback unasked" "*--insecure <exit 2>" beachd --bind 0.0.0.0 --check-config
: > users.toml
check "an empty file of users opens no door" "*names no user <exit 2>" beachd --users-file users.toml --check-config
check "a password is no hash" "*--hash-password*<exit 2>" beachd --password-hash secret --check-config
echo 'maxclients = 5' > redis.toml
check "an option of Redis names ours" "*maxclients (use max-connections)*<exit 2>" beachd --config redis.toml --check-config
check "sizes as Kubernetes writes them" '*memory = "2gb"*' beachd --memory 2Gi --check-config
check "an unknown variable" "*warning: the variable BEACHD_PASSWORD is ignored*password-hash*" env BEACHD_PASSWORD=x beachd --check-config
check "a value limit without effect" "*warning: max-value-size*max-request-size*" beachd --max-value-size 512mb --check-config
check "a window without effect" "*warning: connection-window*client-memory*" beachd --connection-window 512mb --check-config
check "the defaults give no warning" 'dir = *' beachd --check-config

mkdir db
echo REDIS0009 > db/old.rdb
start_beachd log --dir db --unix-socket "$work/socket" --log-format json
get() { curl --silent --write-out '%{http_code}' "http://127.0.0.1:$http_port$1" "${@:2}"; }
check "the socket" "OK OK" redis-cli -s socket <<< 'MSET a 1 b "<b>"
SET "c/\x00+" "\xff" PXAT 4000000000123'
check "the socket is for owner and group" 660 stat -c %a socket
check "a dump of Redis is named" "*warning*db/old.rdb*" cat log
check "one server for a database" "*<exit 5>" beachd --dir db --port 0 --http-port off --bind 127.0.0.1
check "and for a port" "*--port <exit 5>" beachd --dir other --port "$port" --http-port off --bind 127.0.0.1
check "ready" "ready 200" get /ready
check "status" '{"ready":true,"messages":?"all is well"?*200' get /status
check "metrics" '*beachd_commands_total{verb="mset"} 1 *200' get /metrics
lint_metrics() { get /metrics --fail --write-out '' | promtool check metrics; }
check "promtool accepts the metrics" "" lint_metrics
check "a key of any bytes" '{"key*,"value_base64":"/w==","expires_at_ms":4000000000123} 200' get /v1/keys/c/%00+
check "none" "*404" get /v1/keys/c
check "a range" '{"records":?{"key":"a","value":"1"}?,"more":true,"next_from":"b"} 200' get '/v1/range?limit=1'
check "backwards" '*"more":true,"next_to":"b"} 200' get '/v1/range?to=c&limit=1&reverse=true'
check "empty parameters are absent" '{"records":?{"key":"a",*"more":false} 200' get '/v1/range?db=&limit=&reverse='
check "a wrong parameter" "*form*400" get '/v1/range?form=a'
check "another site" "*403" get /status -H 'Host: example.org'
check "no writes" "*405" get /v1/keys/a -d 2
check "the log is JSON" "*is ready*" python3 -c 'import json; print([json.loads(line)["message"] for line in open("log")])'
stop_beachd KILL || true

certify() {  # file, common name, who signs
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "/CN=$2" \
    -keyout "$1.key" -out "$1.pem" -addext subjectAltName=IP:127.0.0.1 \
    ${3:+-CA "$3.pem" -CAkey "$3.key" -addext basicConstraints=CA:FALSE} 2> /dev/null
}
certify ca ca
certify new-ca new-ca
certify server server ca
certify shop shop ca
certify stranger shop new-ca
printf '[shop]\nread = "a"\n' > users.toml
printf 'password-hash = "%s"\n' "$(echo root | beachd --hash-password)" > b.toml
start_beachd log --config b.toml --dir db --unix-socket "$work/socket" --users-file users.toml \
  --tls-cert server.pem --tls-key server.key --tls-client-ca ca.pem
trust=ca.pem
resp() { redis-cli -p "$port" --tls --cacert "$trust" --cert "$1.pem" --key "$1.key" "${@:2}"; }
native() { beach --connect "127.0.0.1:$port" --tls-ca "$trust" --tls-cert "$1.pem" --tls-key "$1.key" "${@:2}"; }
https() { curl -s --cacert "$trust" ${1:+--cert "$1.pem" --key "$1.key"} "https://127.0.0.1:$http_port$2"; }
check "a certificate logs in" "1 NOPERM*" resp shop <<< $'GET a\nGET b'
check "natively" 1 native shop get a
check "by HTTP" '{"key":"a","value":"1"}' https shop /v1/keys/a
check "a stranger's does not" "*<exit 4>" native stranger get a
check "nor by HTTP" "*requires a client certificate*" https stranger /v1/keys/a
check "nor does none" "*requires a client certificate*" https "" /v1/keys/a
check "a probe needs none" "alive" https "" /health
check "nor plain text" "*TLS*<exit 4>" beach --connect "127.0.0.1:$port" get a
check "the socket wants the password" "*BEACH_PASSWORD <exit 2>" beach --connect ./socket get a
head -c 3000000 /dev/urandom > large
BEACH_PASSWORD=root native shop put a-large --from-file large
check_same "a large value through TLS" cat large == native shop get --raw a-large

echo nonsense > server.pem
kill -HUP "$server"
await_line log "not reloaded.*server.pem"
check "a reload that fails changes nothing" 1 resp shop GET a
check "nor for HTTP" '{"key":"a","value":"1"}' https shop /v1/keys/a
certify server server new-ca
refuse_reload() {  # reason in the log, file, its new contents
  cp "$2" saved
  echo "$3" > "$2"
  kill -HUP "$server"
  await_line log "not reloaded.*$1"
  mv saved "$2"
  check "a reload is refused: $1" "1 NOPERM*" resp shop <<< $'GET a\nGET b'
}
refuse_reload "names no user" users.toml ""
refuse_reload "no such option" b.toml "prot = 1"
refuse_reload "ca.pem" ca.pem nonsense
refuse_reload "server.key" server.key "$(cat shop.key)"
printf '[shop]\nread = "b"\n' > users.toml
echo 'deadline = "7m"' >> b.toml
kill -HUP "$server"
await_line log "info reloaded"
check "a client checks the certificate" "*certificate verify failed*<exit 4>" native shop get a
trust=new-ca.pem
check "new certificates, rights and options" "<b> OK deadline 7m" resp shop <<< $'GET b\nAUTH root\nCONFIG GET deadline'
check "by HTTP, too" '*"key":"b"*' https shop /v1/keys/b
check "SHUTDOWN" "" redis-cli -s socket --no-auth-warning -a root SHUTDOWN
wait "$server"
server=
check "what it leaves is a database" 1 beach --db db get a

check "a supervisor hears of both ends" "b'READY=1' b'STOPPING=1' 0" env NOTIFY_SOCKET="$work/notify" python3 -c '
import socket, subprocess
notify = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
notify.bind("notify")
server = subprocess.Popen("beachd --dir db --port off --http-port off --unix-socket socket --log-level error".split())
print(notify.recv(99))
server.terminate()
print(notify.recv(99), server.wait())'

printf 'damaged' | dd of="db/$(cut -d ' ' -f 1 db/CURRENT)" bs=1 seek=20 conv=notrunc status=none
check "a damaged file has its name and a remedy" "*MANIFEST-*beach salvage db*<exit 3>" \
  beachd --dir db --bind 127.0.0.1 --port 0 --http-port off

[ "$failures" -eq 0 ]
