#!/bin/bash
# Starts a node before the volume of its archive is mounted, and mounts it between two writes. A symbolic
# link stands for the mount point. The archive is encrypted, so each place has its own data key.
# The last part starts a copy of a sharded cluster.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
# shellcheck source=scripts/lib/cluster.sh
. "$root/scripts/lib/cluster.sh"
# shellcheck source=tests/cluster/scripts/steps.sh
. "$root/tests/cluster/scripts/steps.sh"
work=$(mktemp -d)
trap 'kill_cluster; rm -rf "$work"' EXIT
beach=$BEACHDB_BIN_DIR/beach
export BEACH_ARCHIVE_KEY_FILE=$work/key
(umask 077 && openssl rand -hex 32 > "$work/key")

# start NODE MODE MOUNT_POINT
start() { start_node "$1" "$2" --archive "$cluster_dir/$3/archive" --archive-key-file "$work/key"; }
point_to() { ln -s "$1" "$cluster_dir/link" && mv -T "$cluster_dir/link" "$cluster_dir/mount"; }
verify() { "$beach" backup verify "$cluster_dir/$1/archive" --temp-dir "$work"; }

# Repeats a command until it succeeds.
await() {
  local until=$((SECONDS + 120))
  until "$@" > "$work/said" 2>&1; do
    [ "$SECONDS" -le "$until" ] || fail "$*: $(cat "$work/said")"
    sleep 0.1
  done
}
write_and() { redis-cli -p "$first_port" INCR "key$RANDOM" && "$@"; }
write_until() { await write_and "$@"; }
has_no_lag() { redis-cli -p "$first_port" INFO persistence | grep -E '^archive_lag_seconds:0(\.0+)?.$'; }

restores_key() {  # PLACE KEY
  rm -rf "$work/restored"
  "$beach" backup restore "$cluster_dir/$1/archive" "$work/restored" &&
    "$beach" --db "$work/restored" get "$2"
}

reports() { redis-cli -p "$first_port" BEACH.STATS JSON | grep "$1"; }

# Restarts node 1 on the bare mount point, and mounts the volume once it has refused to archive there.
mount_late() {  # MODE
  stop_node 1
  point_to bare
  start 1 "$1" mount
  write_until reports 'mount the volume'
  [ "$1" = off ] || exits 1 'stopped archiving' beach_at 1 cluster status
  point_to volume
  await has_no_lag
  [ -z "$(ls -A "$cluster_dir/bare")" ] || fail "the node has written to the bare mount point"
}

prepare() {  # NAME
  first_port=$(free_first_port 3)
  use_cluster "$work/$1" "$first_port"
  mkdir -p "$cluster_dir/bare" "$cluster_dir/volume"
  point_to volume
}

step "a standalone server"
prepare server
start 1 off mount
write_until verify volume
mount_late off
exits 0 OK redis-cli -p "$first_port" SET last write
write_until restores_key volume last

step "a standalone server that has no record of its archive, as after an upgrade"
stop_node 1
rm "$cluster_dir/node1/ARCHIVE"
point_to bare
start 1 off mount
write_until verify bare
await has_no_lag
point_to volume
exits 0 OK redis-cli -p "$first_port" SET later write
write_until restores_key volume later
exits 0 . grep 'no longer has the last segment' "$cluster_dir/node1.log"
stop_node 1
exits 0 'all is well' verify volume

step "a sharded cluster, whose other nodes keep the volume"
prepare shards
start 1 init mount
start 2 join volume
start 3 join volume
await_voters 1 2 3
exits 0 'is sharded' beach_at 1 cluster shard --hash 0 --yes
exits 0 . beach_at 1 cluster status --wait 90 --balanced --voters 3
write_until verify volume
mount_late join
seq -f $'last%03g\twrite' 100 > "$work/records.tsv"
exits 0 'loaded 100' beach_at 1 load "$work/records.tsv"
await has_no_lag
exits 1 '' grep 'no longer has the last segment' "$cluster_dir"/node[123].log
for node in 1 2 3; do stop_node "$node"; done

step "a copy of that cluster"
objects() { find "$cluster_dir/volume" -type f | sort; }
before=$(objects)
for node in 1 2 3; do
  mv "$cluster_dir/node$node" "$cluster_dir/original$node"
  cp -a "$cluster_dir/original$node" "$cluster_dir/node$node"
  start "$node" join volume
done
write_until reports 'is a copy'
exits 1 'stopped archiving' beach_at 1 cluster status
exits 2 'is a copy' beach_at 2 backup base
[ "$(objects)" = "$before" ] || fail "the copy has changed the archive"
await beach_at 2 backup base --force
exits 0 . beach_at 1 cluster status --wait 90 --voters 3
await has_no_lag
for node in 1 2 3; do stop_node "$node"; done
exits 0 'all is well' verify volume
exits 0 restored "$beach" backup restore "$cluster_dir/volume/archive" "$work/final/node1"
use_cluster "$work/final" "$first_port"
start_node 1 join
exits 0 . beach_at 1 cluster status --wait 90 --balanced --voters 1
exits 0 '^100 records' beach_at 1 count --prefix last
