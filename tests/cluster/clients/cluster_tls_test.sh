#!/bin/bash
# Checks that a cluster with mutual TLS forms, fails over and serves Sentinel over TLS, and that a
# node without a quorum is not ready but still reports its metrics.
# shellcheck source=tests/cluster/clients/nodes.sh
. "$(dirname "$0")/nodes.sh"

certificate() {  # NAME [OPTION...]
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj "/CN=$1" \
    -keyout "$1.key" -out "$1.pem" "${@:2}" 2> /dev/null
}
certificate ca
certificate node -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1
cli+=(--tls --cacert ca.pem)

on() { "${cli[@]}" -p "${ports[$1]}" "${@:2}"; }
sentinel_names() {  # INDEX_OF_THE_SENTINEL INDEX_OF_THE_MASTER
  "${cli[@]}" -p "${sentinel_ports[$1]}" SENTINEL GET-MASTER-ADDR-BY-NAME mymaster | grep -x "${ports[$2]}"
}
https() { curl -sS --max-time 60 --cacert ca.pem -w ' status=%{http_code}' "https://127.0.0.1:${http_ports[$1]}$2"; }
has_status() { https "$1" "$2" | grep "status=$3\$"; }
sentinels_name_the_leader() {
  set_leader || return
  for i in "${!pids[@]}"; do sentinel_names "$i" "$leader" || return; done
}

start_cluster --tls-cert node.pem --tls-key node.key --peer-ca ca.pem
await "every Sentinel names the leader" sentinels_name_the_leader
check "a follower accepts a write" OK on $(((leader + 1) % 3)) SET conch spiral

kill_node "$leader"
await "every Sentinel names the new leader" sentinels_name_the_leader
check "the new leader has the write" spiral on "$leader" GET conch
check "the new leader accepts a write" OK on "$leader" SET conch pink
await "the new leader is ready" has_status "$leader" /ready 200

for i in "${!pids[@]}"; do
  if [ "$i" -ne "$leader" ]; then kill_node "$i"; fi
done
await "the node without a quorum is not ready" has_status "$leader" /ready 503
check "the node without a quorum reports its metrics" "*beachd_raft_term*status=200" https "$leader" /metrics

[ "$failures" -eq 0 ]
