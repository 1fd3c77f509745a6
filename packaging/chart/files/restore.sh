#!/bin/sh
# Runs before the server in every pod, and restores the archive into the first pod of a new cluster,
# or one part of a sharded state into each of the first RESTORE_PARTS pods.
#
# A pod of a running cluster also starts with an empty volume, after it has lost its own. It must then
# fetch the data from the other pods. The first pod therefore restores only after every other pod has
# answered that it belongs to no cluster. Those pods cannot form one without this pod. A further pod
# restores only while the first pod's cluster has a shard without replicas. If it then restores a part
# for the second time, the cluster ignores that copy.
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

# Becomes a node that can never find a peer. It tells the first pod that this one is in no cluster.
answer_as_empty_node() {
  if [ -n "${TLS_FOLDER-}" ]; then
    export BEACHD_TLS_CERT="$TLS_FOLDER/tls.crt" BEACHD_TLS_KEY="$TLS_FOLDER/tls.key" BEACHD_PEER_CA="$TLS_FOLDER/ca.crt"
  fi
  exec beachd --dir /tmp/empty --password-file "$BEACH_PASSWORD_FILE" --log-level error --http-port off \
    --cluster auto --cluster-size 2 --peer-port 16380 --cluster-peers "$POD_NAME.$PEERS:16380" \
    --advertise-host "$POD_NAME.$PEERS" --peer-secret-file /etc/beachdb/peer/peer-secret
}

# Waits for the cluster of the first pod, and sets `cluster`. Ends the script if it lacks no part.
await_first_part() {
  answer_as_empty_node &
  first=${POD_NAME%-*}-0
  until status=$(status_of "$first") && report=$(printf '%s\n' "$status" | grep '"shards":\[{'); do
    echo "waiting for $first to restore part 1: $status"
    kill -0 $!  # ends the script if that node has failed
    sleep 2
  done
  kill $!
  wait $! || true  # The signal may arrive before the node handles it.
  cluster=$(printf '%s\n' "$report" | jq --raw-output 'select(any(.sharding.shards[]; .replicas == [])).cluster')
  [ -n "$cluster" ] || skip "$first is a member of a cluster that has all parts, which this pod will join"
}

part=$((${POD_NAME##*-} + 1))
[ "$part" -le "$RESTORE_PARTS" ] || skip "restore.parts is $RESTORE_PARTS, so this pod copies its data from the others"
# A server that has only waited for its peers leaves an empty directory.
mkdir -p "$BEACHD_DIR"
files=$(ls -A "$BEACHD_DIR")
[ -z "$files" ] || skip "$BEACHD_DIR is not empty"

# The directory gets its name only when it is complete.
unfinished=$BEACHD_DIR.restoring
set -- "$RESTORE_URL" "$unfinished"
[ -z "$RESTORE_AT" ] || set -- "$@" --at "$RESTORE_AT"
[ -z "$RESTORE_ID" ] || set -- "$@" --id "$RESTORE_ID"
[ -z "$RESTORE_TIMELINE" ] || set -- "$@" --timeline "$RESTORE_TIMELINE"
[ -z "${RESTORE_FORCE-}" ] || set -- "$@" --force
[ "$RESTORE_PARTS" = 1 ] || set -- "$@" --part "$part/$RESTORE_PARTS"
if [ "$part" = 1 ]; then
  until others_are_waiting; do sleep 2; done
  if [ -e "$RESTORE_RECORD" ]; then
    echo "not restoring: this release has already run with the values under \"restore\", so that state lacks its" \
      "later writes. Set them to the archive and the moment that you want now. To restore the same state" \
      "again, remove the key ${RESTORE_RECORD##*/} from the ConfigMap ${POD_NAME%-*}-restored."
    exit 1
  fi
else
  await_first_part
  set -- "$@" --cluster-id "$cluster"
fi

# The command continues an interrupted restore, but refuses a complete one, which may be of other values.
if [ -e "$unfinished/CURRENT" ] || [ ! -e "$unfinished/RESTORING.tmp" ]; then rm -rf "$unfinished"; fi
beach backup restore "$@"
mv --no-target-directory "$unfinished" "$BEACHD_DIR"
sync "${BEACHD_DIR%/*}"
