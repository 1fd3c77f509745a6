#!/bin/bash
# Starts a command in the redis-compatible image. If root starts the server, this script gives the data
# to the user redis, and runs the server as that user. Compose files call the script by this name.
set -euo pipefail
shopt -s nullglob

as_redis=(setpriv --reuid=redis --regid=redis --clear-groups --no-new-privs --)

say() { echo "${0##*/}: $*" >&2; }
refuse() { say "$@"; exit 2; }

# Gives the working directory and the files of Redis and BeachDB to the user redis. Other files keep
# their owner, because services may share a folder. Symbolic links are not followed.
take_over_data() {
  local path foreign paths=(./*.rdb ./*.aof ./appendonlydir ./beachd-*) status=0
  # Release 0.5.0 kept the database in a folder whose name other services use too.
  if grep -qs '^beachdb-' db/IDENTITY db/NODE; then paths+=(./db); fi
  for path in "${paths[@]}"; do
    [ -e "$path" ] || continue
    # The user redis searches, because root may lack the capability to read that user's folders.
    if ! foreign=$("${as_redis[@]}" find "$path" ! -user redis -print -quit 2>&1) || [ -n "$foreign" ]; then
      chown --recursive --no-dereference redis "$path" || status=1
    fi
  done
  "${as_redis[@]}" test -O . || chown redis . || status=1
  return "$status"
}

# Succeeds if this process is root and has the capabilities to become another user.
can_become_redis() { [ "$EUID" -eq 0 ] && "${as_redis[@]}" true 2> /dev/null; }

start_server() {
  local extra_text=${VALKEY_EXTRA_FLAGS-} extra_flags as_user=()
  if [ -d /bitnami ] && [[ "$PWD $*" != */bitnami* ]]; then
    refuse "the server would not use the volume below /bitnami: mount the folder with the data at /data"
  fi
  read -r -a extra_flags <<< "${extra_text//$'\n'/ }"
  # The server would otherwise report that this variable has had no effect.
  unset VALKEY_EXTRA_FLAGS
  if [ -z "${SKIP_DROP_PRIVS-}" ] && can_become_redis; then
    as_user=("${as_redis[@]}")
    [ -n "${SKIP_FIX_PERMS-}" ] || take_over_data ||
      say "some data in $PWD keeps its owner: if the server cannot use it, give it to the user 999"
  fi
  "${as_user[@]}" test -w . ||
    say "the user $("${as_user[@]}" id -u) cannot write to $PWD, and BeachDB stores every write:" \
      "change the owner of the volume, or run the container as that owner"
  exec "${as_user[@]}" "$@" "${extra_flags[@]}"
}

# New files are private, unless the container has been given a mask of its own.
[ "$(umask)" != 0022 ] || umask 0077

case ${1-} in
  "" | -* | *.conf) start_server redis-server "$@" ;;
esac
case ${1##*/} in
  redis-server | valkey-server | beachd) start_server "$@" ;;
  redis-sentinel | valkey-sentinel)
    refuse "BeachDB has no separate Sentinel: run a cluster, and set sentinel-port on its nodes" \
      "(docs/reference/cluster-clients.md)"
    ;;
  *) exec "$@" ;;
esac
