#!/bin/bash
# Rotates a password as docs/operations/security.md describes, and checks the cluster's status.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
# shellcheck source=scripts/lib/cluster.sh
. "$root/scripts/lib/cluster.sh"
trap 'kill_cluster; rm -rf "$work"' EXIT
use_cluster nodes "$(free_first_port 3)"

write_users() { echo "user shop on $2 ~* +@all" > "$1.acl"; }  # NODE PASSWORDS
reload() {  # PASSWORDS NODE...
  local node before
  for node in "${@:2}"; do
    write_users "$node" "$1"
    before=$(grep -c "info reloaded" "nodes/node$node.log" || true)
    kill -HUP "$(node_pid "$node")"
    server=$(node_pid "$node") await_line "nodes/node$node.log" "info reloaded" $((before + 1))
  done
}
await_problem() {  # Prints the status of node 1 once it is not healthy.
  local until=$((SECONDS + 60))
  while beach_at 1 cluster status > status; do [ "$SECONDS" -le "$until" ] || return; done
  cat status
}
ask() {  # DESCRIPTOR COMMAND
  local reply
  printf '%s\r\n' "$2" >&"$1"
  read -r -t 60 reply <&"$1"
  echo "${reply%$'\r'}"
}

create_peer_secret secret
echo sand > password
export BEACH_PASSWORD=sand
for node in 1 2 3; do
  write_users "$node" ">old"
  start_node "$node" auto --peer-secret-file secret --password-file password --aclfile "$node.acl"
done
await_voters 1 2 3
check "the salts of password-file cause no message" "<exit 1>" grep -i password <(beach_at 1 cluster status)

exec 3<> "/dev/tcp/127.0.0.1/$(node_port 1)"
check "the old password works" +OK ask 3 "AUTH shop old"
reload ">old >new" 3
check "the status names a member with another password" \
  "Not healthy*accept different passwords*$(node_field 3 node)*" await_problem
reload ">new >old" 1 2
await_voters 1 2 3
check "a second password logs nobody out" +OK ask 3 "SET a 1"
exec 4<> "/dev/tcp/127.0.0.1/$(node_port 1)"
check "the new password works" +OK ask 4 "AUTH shop new"
reload ">new" 1 2 3
await_voters 1 2 3
check "the removal of the old one keeps its logins" +OK ask 4 "SET a 1"
check "and ends the others" "-NOAUTH*" ask 3 "SET a 1"

[ "$failures" -eq 0 ]
