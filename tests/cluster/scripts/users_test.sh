#!/bin/bash
# Changes the users of a real sharded cluster, saves and loads its aclfile, and restores its backup.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
# shellcheck source=scripts/lib/cluster.sh
. "$root/scripts/lib/cluster.sh"
trap 'kill_cluster; rm -rf "$work"' EXIT
use_cluster nodes "$(free_first_port 3)"

as() { REDISCLI_AUTH=$3 redis-cli -p "$(node_port "$1")" --user "$2" "${@:4}" 2>&1; }  # NODE USER PASSWORD COMMAND...
admin() { as "$1" default "$BEACH_PASSWORD" "${@:2}"; }

create_peer_secret secret
echo sand > password
export BEACH_PASSWORD=sand
for node in 1 2 3; do
  echo "user shop on >old ~* +@all" > "$node.acl"
  start_node "$node" auto --peer-secret-file secret --password-file password --aclfile "$node.acl"
done
await_voters 1 2 3
beach_at 1 cluster shard --hash 0 --yes > /dev/null
beach_at 1 cluster status --wait 90 --balanced > /dev/null
check "a user is created" OK admin 2 ACL SETUSER temp on '>secret' '~*' +get +set
check "on every node" OK as 3 temp secret SET card 4111
check "a password is rotated" OK admin 3 ACL SETUSER shop '>new' '<old'
chmod 600 1.acl
check "the file is saved" OK admin 1 ACL SAVE
check "and stays private" 600 stat -c %a 1.acl
check "with hashes, and without the user of password-file" "user shop on #* user temp on #*" cat 1.acl
check "the saved file loads" OK admin 1 ACL LOAD
check "and keeps the users" 4111 as 2 temp secret GET card
check "the password of the flag stays" PONG admin 2 PING
beach_at 1 export --format batches exported > /dev/null
check "an export has no user" "<exit 1>" grep -c --quiet temp exported
beach_at 1 backup create "$work/backups" > /dev/null
check "another node's file replaces them" OK admin 2 ACL LOAD
check "everywhere" "*WRONGPASS*" as 1 temp secret GET card
kill_cluster

# The root of a restored cluster starts with an older version, but its shards have the users.
for with in no-flag flag; do
  use_cluster "$with" "$(free_first_port 3)"
  beach backup restore "$work/backups" "$cluster_dir/node1" > /dev/null
  flags=(--dir "$cluster_dir/node1" --peer-secret-file secret --cluster join --port "$(node_port 1)" --peer-port "$(node_peer_port 1)")
  [ "$with" = no-flag ] || { echo today > password && BEACH_PASSWORD=today && flags+=(--password-file password); }
  start_beachd "$with.log" "${flags[@]}"
  await_line "$with.log" "the database is a restored copy"
  check "a restored cluster needs a login ($with)" "NOAUTH*" redis-cli -p "$(node_port 1)" GET card
  check "its admin has the data ($with)" 4111 admin 1 GET card
  [ "$with" = no-flag ] || check "the flag turns the earlier users off" "*WRONGPASS*" as 1 temp secret GET card
  stop_beachd
done

beach backup restore "$work/backups" no-secret > /dev/null
check "a restored cluster with users stops without a peer secret" "*needs peer-secret-file*<exit 2>" \
  timeout 30 beachd --dir no-secret --cluster join --bind 127.0.0.1 --port 0 --peer-port 0 --http-port off

[ "$failures" -eq 0 ]
