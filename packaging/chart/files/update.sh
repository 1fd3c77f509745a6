#!/bin/sh
# Replaces the outdated pods of the StatefulSet, and stops a pod only while all others are ready.
#
# The rolling update of Kubernetes cannot do that for pods that start in parallel, because it looks
# only at those with higher ordinals. The script keeps no state, so it may end at any moment.
# READY_FILE exists once all pods are current, which lets `helm upgrade --wait` wait for that.
set -eu
# The first process of a container ignores SIGTERM unless it has a handler.
trap 'exit 0' TERM

if ! command -v curl > /dev/null || ! command -v jq > /dev/null; then
  echo "this image lacks curl or jq: set updater.image to an image of BeachDB 0.5.0 or later"
  exit 2
fi

authority() {  # ADDRESS PORT
  case $1 in
    *:*) echo "[$1]:$2" ;;
    *) echo "$1:$2" ;;
  esac
}
server=https://$(authority "$KUBERNETES_SERVICE_HOST" "$KUBERNETES_SERVICE_PORT")
pods=api/v1/namespaces/$NAMESPACE/pods

fetch() { curl --silent --show-error --fail-with-body --globoff --noproxy '*' "$@" 2>&1; }

# Sends a request to Kubernetes, and sets `reply`. The token is read each time, because it expires.
request() {  # METHOD PATH [BODY]
  type=json
  [ "$1" != PATCH ] || type=merge-patch+json
  reply=$(echo "Authorization: Bearer $(cat "$ACCOUNT_FOLDER/token")" |
    fetch --max-time 10 --cacert "$ACCOUNT_FOLDER/ca.crt" --header @- --request "$1" \
      --header "Content-Type: application/$type" ${3+--data "$3"} "$server/$2") && return
  printf '%s %s has failed, and will be repeated: %s\n' "$1" "$2" "$reply"
  return 1
}

# Like the kubelet's probe, this one sends no secret, and accepts any certificate.
probe() {  # POD SCHEME ADDRESS PATH
  answer=$(fetch --max-time 2 --insecure "$2://$(authority "$3" 8379)$4") && return
  printf 'waiting for %s, which fails %s on port 8379: %s\n' "$1" "$4" "$answer"
  return 1
}

# Sets `plan` to the steps that replace the next pod, or to the reason to wait, one in each line.
# Kubernetes needs most of a minute to notice a dead machine, so the plan also asks each pod itself.
make_plan() {
  request GET "apis/apps/v1/namespaces/$NAMESPACE/statefulsets/$STATEFUL_SET" || return
  set_json=$reply
  # While the StatefulSet stays as it was after the last update, the pods need not be listed.
  if [ -e "$READY_FILE" ] && [ "$set_json" = "$(cat "$READY_FILE")" ]; then
    plan=finish
    return
  fi
  request GET "$pods?labelSelector=$SELECTOR" || return
  plan=$(printf '%s\n' "$set_json" "$reply" | jq --raw-output --slurp '
    def readiness: .status.conditions[]? | select(.type == "Ready" and .status == "True");
    def probe($path):
      (.spec.containers[] | select(.name == "beachd").readinessProbe.httpGet.scheme) as $scheme
      | "probe \(.name) \($scheme) \(.status.podIP) \($path)";
    def names: map(.name) | join(" and ");

    .[0] as $set
    | (.[1].items | map(select(any(.metadata.ownerReferences[]?; .uid == $set.metadata.uid)))
       | INDEX(.metadata.name)) as $found
    | [range($set.spec.replicas) | "\($set.metadata.name)-\(.)" | $found[.] + {name: .}
       | .exists = (.metadata != null and .metadata.deletionTimestamp == null)
       | .is_up = (.exists and any(readiness; (.lastTransitionTime | fromdate) + $set.spec.minReadySeconds <= now))
      ] as $pods
    | ($pods | map(select(.exists and .metadata.labels["controller-revision-hash"] != $set.status.updateRevision))
       | sort_by(.is_up | not) | last) as $next
    | ($pods | map(select(.name != $next.name))) as $others
    | ($others | map(select(.is_up | not))) as $down
    | if $set.metadata.annotations["checksum/values"] != env.VALUES_CHECKSUM then
        "wait the release has other values than this updater"
      elif $set.status.observedGeneration != $set.metadata.generation or ($found | length) > ($pods | length) then
        "wait waiting for the StatefulSet controller"
      elif $next == null then
        if $down == [] then "finish" else "note no pod is outdated; waiting for \($down | names)" end
      elif $down != [] then
        "wait waiting for \($down | names) before replacing \($next.name)"
        + if $next.is_up then "" else ", which is down too: delete these pods if they need the new values" end
      else
        ($others[] | probe("/ready")),
        ($next | if any(readiness; true) then probe("/ready?to=stop"), "evict \(.name) \(.metadata.uid)"
                 else "delete \(.name) \(.metadata.resourceVersion)" end)
      end')
}

# Records that the cluster has data, so that restore.sh does not return it to an old state later.
record_restore() {
  [ -z "${RESTORED_STATE-}" ] || [ -e "$READY_FILE" ] ||
    request PATCH "api/v1/namespaces/$NAMESPACE/configmaps/$STATEFUL_SET-restored" \
      '{"data": {"'"$RESTORED_STATE"'": "done"}}'
}

# An eviction respects the disruption budget, so a drain cannot take another pod at the same moment.
# The budget may refuse a pod that is down already, so such a pod is deleted, unless it has changed.
take_step() {  # KIND ARGUMENT...
  kind=$1
  shift
  case $kind in
    finish) record_restore && printf '%s\n' "$set_json" > "$READY_FILE" && echo "all pods are current" ;;
    note) echo "$*" ;;
    wait) rm -f "$READY_FILE" && echo "$*" ;;
    probe) rm -f "$READY_FILE" && probe "$@" ;;
    evict)
      request POST "$pods/$1/eviction" '{"apiVersion": "policy/v1", "kind": "Eviction",
        "metadata": {"name": "'"$1"'"}, "deleteOptions": {"preconditions": {"uid": "'"$2"'"}}}' &&
        echo "replacing $1"
      ;;
    delete)
      request DELETE "$pods/$1" '{"preconditions": {"resourceVersion": "'"$2"'"}}' &&
        echo "replacing $1, which is down"
      ;;
  esac
}

advance() {
  make_plan || return
  set -f
  printf '%s\n' "$plan" | while read -r step; do
    # shellcheck disable=SC2086  # A step is a list of words.
    take_step $step || exit
  done
}

said=
while true; do
  # A step that fails prints its reason, and the next round makes a new plan.
  outcome=$(advance 2>&1 | paste -s -d ' ' | tr -s ' ')
  [ "$outcome" = "$said" ] || printf '%s\n' "$outcome"
  said=$outcome
  sleep "$PAUSE_SECONDS"
done
