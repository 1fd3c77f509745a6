#!/bin/sh
# Runs before the server in every pod, and restores the archive into the first pod of a new cluster.
#
# A pod of a running cluster also starts with an empty volume, after it has lost its own. It must then
# fetch the data from the other pods. The script therefore restores only after every other pod has
# answered that it belongs to no cluster. Those pods cannot form one without this pod.
set -eu
# The first process of a container ignores SIGTERM unless it has a handler.
trap 'exit 143' TERM

skip() {
  echo "not restoring: $1"
  exit 0
}

status_of() {
  set -- --connect "$1.$PEERS:6379"
  if [ -n "${TLS_FOLDER-}" ]; then
    set -- "$@" --tls-ca "$TLS_FOLDER/ca.crt" --tls-cert "$TLS_FOLDER/tls.crt" --tls-key "$TLS_FOLDER/tls.key"
  fi
  # The command also fails if it gets an answer that reports a problem, so only its output counts.
  beach "$@" cluster status --json 2>&1 || true
}

# Succeeds if every other pod waits for a cluster, and ends the script if one is a member.
others_are_waiting() {
  all=true
  for ordinal in $(seq 1 $((REPLICAS - 1))); do
    pod=${POD_NAME%-*}-$ordinal
    status=$(status_of "$pod")
    case $status in
      *'{"cluster":"'*) skip "$pod is a member of a cluster, which this pod will join" ;;
      *'{"cluster":null'*) ;;
      *)
        echo "waiting for $pod: $status"
        all=false
        ;;
    esac
  done
  $all
}

[ "${POD_NAME##*-}" = 0 ] || skip "only the first pod restores"
# A server that has only waited for its peers leaves an empty directory.
mkdir -p "$BEACHD_DIR"
files=$(ls -A "$BEACHD_DIR")
[ -z "$files" ] || skip "$BEACHD_DIR is not empty"
until others_are_waiting; do sleep 2; done

# The directory gets its name only when it is complete, so an interrupted restore starts again.
unfinished=$BEACHD_DIR.restoring
rm -rf "$unfinished"
set -- "$RESTORE_URL" "$unfinished"
[ -z "$RESTORE_AT" ] || set -- "$@" --at "$RESTORE_AT"
[ -z "$RESTORE_TIMELINE" ] || set -- "$@" --timeline "$RESTORE_TIMELINE"
beach backup restore "$@"
mv --no-target-directory "$unfinished" "$BEACHD_DIR"
sync "${BEACHD_DIR%/*}"
