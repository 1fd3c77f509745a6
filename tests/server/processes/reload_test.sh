#!/bin/bash
# Tests what SIGHUP changes and keeps in a running beachd, and the exit codes of the program.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

reloads=0
reload() {  # LINE...; writes the lines to the configuration file, and waits for the reload
  printf '%s\n' "$@" > c.toml
  kill -HUP "$server"
  reloads=$((reloads + 1))
  await_line log reloaded "$reloads"
}
cli() { redis-cli -h 127.0.0.1 -p "$port" --no-auth-warning "$@"; }
option() { for name in "$@"; do cli CONFIG GET "$name" | tail -n 1; done; }
outcome() { grep reloaded log | tail -n 1; }

printf '%s\n' 'deadline = "1m"' 'scan-timeout = "1m"' 'idle-timeout = "1h"' 'memory = "256mb"' > c.toml
BEACHD_MAX_CONNECTIONS=50 start_beachd log --config c.toml --dir db --stall-timeout 9m
check "CONFIG SET" OK cli CONFIG SET deadline 2m scan-timeout 2m

reload 'deadline = "1m"' 'scan-timeout = "3m"' 'stall-timeout = "1m"' 'max-connections = 60' \
  'memory = "1gb"' 'max-value-size = "256mb"'
check "CONFIG SET stays unless the file has changed that option" "2m 3m" option deadline scan-timeout
check "a removed line restores the default" 0 option idle-timeout
check "a flag and a variable still override the file" "9m 50" option stall-timeout max-connections
check "an option that needs a restart stays" 256mb option memory
check "the log says so" "*memory stays 256mb until a restart*" cat log
check "the warnings are checked again" "*warning max-value-size is*" cat log
check "the assigned ports are no change" "0 <exit 1>" grep -c 'port stays' log

reload 'scan-timeout = "1m"' 'memory = "1gb"'
check "each reload is compared with the previous one" "30s 1m" option deadline scan-timeout
check "a pending restart is reported each time" 2 grep -c 'memory stays 256mb' log

for row in 'port = "x"|port: expected' 'users-file = "absent.toml"|absent.toml' \
  'tls-cert = "a.pem"|turning TLS on or off needs a restart'; do
  reload 'deadline = "4m"' "${row%|*}"
  check "a reload is refused: ${row%|*}" "*error not reloaded*${row#*|}*" outcome
  check "it applies none of its options" 30s option deadline
done
reload 'deadline = "4m"'
check "a refused change is applied by the next valid reload" 4m option deadline

reload 'job-queues = "key:q"' 'job-queues-hold = "1m"'
check "a reload sets the options of job queues" "key:q 1m" option job-queues job-queues-hold
check "so does CONFIG SET" OK cli CONFIG SET job-queues-trust-close no
check "a job is pushed" 1 cli RPUSH q job
check "and popped" job cli LPOP q
check "its receipt stays open" "* q *" cli BEACH.RECEIPTS LIST

reload "password-hash = \"$(echo root | beachd --hash-password)\""
check "a reload turns authentication on" "NOAUTH*" cli GET a
reload ''
check "but never off" "*not reloaded: a reload cannot remove the login*" outcome
check "the password is still needed" "NOAUTH*" cli GET a
check "and still valid" PONG cli -a root PING

stop_beachd TERM
check "SIGTERM is a clean stop" "*stopped; everything is on stable storage" tail -n 1 log

serve() { timeout 60 beachd --bind 127.0.0.1 --port 0 --http-port off "$@"; }
to_full_device() { beachd "$@" > /dev/full; }
for action in --help -h --man --version --check-config; do
  check "$action succeeds" "?*" beachd "$action" --dir unused
  check "$action reports a failed write" "*cannot write*<exit 4>" to_full_device "$action"
done
check "none of them creates a database" "" test ! -e unused
if [ "$(getconf _NPROCESSORS_ONLN)" -gt 1 ]; then
  on_one_processor() { taskset --cpu-list "$(awk '/^Cpus_allowed_list/ { print $2 + 0 }' /proc/self/status)" "$@"; }
  check "a default follows the affinity" '*read-threads = "4"*' on_one_processor beachd --check-config
  check "an explicit value wins, with a warning" '*reactors is 2, but*1 processor:*reactors = "2"*' \
    on_one_processor beachd --check-config --reactors 2
fi
check "an empty password" "*the password is empty <exit 2>" beachd --hash-password <<< ""
check "an absent file" "*absent.toml*<exit 2>" serve --dir unused --config absent.toml

openssl req -x509 -newkey ed25519 -nodes -subj /CN=sim -keyout a.key -out a.pem 2> /dev/null
with_tls() { beachd --check-config --bind sim --tls-cert a.pem --tls-key a.key "$@"; }
check "TLS alone is no authentication" "*--insecure <exit 2>" with_tls
check "a client CA is" "dir = *" with_tls --tls-client-ca a.pem

start_beachd log --dir db
check "an HTTP port in use" "*--http-port <exit 5>" serve --dir unused --http-port "$http_port"
check "a port in use" "*--port <exit 5>" serve --dir unused --port "$port"
check "a failed start creates no database" "" test ! -e unused

[ "$failures" -eq 0 ]
