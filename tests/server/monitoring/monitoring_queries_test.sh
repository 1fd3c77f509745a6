#!/bin/bash
# Checks the dashboard and the alert rules against the metrics of a real standalone server and of a
# real cluster, and checks that mistakes in either file are found.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
# shellcheck source=scripts/lib/cluster.sh
. "$root/scripts/lib/cluster.sh"
trap 'stop_beachd KILL || true; kill_cluster; rm -rf "$work"' EXIT
dashboard=$root/packaging/monitoring/beachdb-dashboard.json
rules=$root/packaging/monitoring/beachdb-alerts.yml

# scrape PORT HTTP_PORT prints the metrics after a write, a failed command and a read from a table
# file. Some series and ratios exist only after these events.
scrape() {
  printf '%s\n' 'SET key text' 'INCR key' BEACH.FLUSH 'GET key' | redis-cli -p "$1" > /dev/null
  curl --silent --show-error --fail "http://127.0.0.1:$2/metrics"
}
start_beachd log --dir standalone --archive standalone-archive
scrape "$port" "$http_port" > standalone.txt
stop_beachd KILL || true

# Only a leader measures the commit latency. The first node serves HTTP on the spare fourth port, and
# the long election timeout keeps it the leader on a busy machine.
first_port=$(free_first_port 4)
use_cluster cluster "$first_port"
start_node 1 init --election-timeout 10s --http-port "$(node_port 4)" --archive "$work/cluster-archive"
for node in 2 3; do start_node "$node" join --election-timeout 10s; done
await_voters 1 2 3
scrape "$(node_port 1)" "$(node_port 4)" > cluster.txt
kill_cluster

# Only a sharded cluster has the metrics of shards.
use_cluster sharded "$first_port"
start_node 1 init --http-port "$(node_port 4)"
for node in 2 3; do start_node "$node" join; done
await_voters 1 2 3
beach_at 1 cluster shard --hash 0 --yes > /dev/null
beach_at 1 cluster status --wait 60 --balanced > /dev/null
scrape "$(node_port 1)" "$(node_port 4)" | grep ^beachd_shard >> cluster.txt
kill_cluster

# Only a server with TLS reports the expiry of certificates.
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=server \
  -addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem 2> /dev/null
start_beachd log --dir standalone --tls-cert cert.pem --tls-key key.pem
curl --silent --show-error --fail --cacert cert.pem "https://127.0.0.1:$http_port/metrics" |
  grep ^beachd_certificate | tee -a standalone.txt >> cluster.txt
stop_beachd KILL || true

check_queries() { python3 "$root/tests/server/monitoring/check_queries.py" "$1" "$2" standalone.txt cluster.txt; }
check "every query uses metrics and labels that exist" \
  "checked $(grep -c ' expr:' "$rules") alerts and $(grep -c '"expr":\|label_values' "$dashboard") dashboard queries" \
  check_queries "$dashboard" "$rules"

edited_dashboard() { check_queries <(sed "$1" "$dashboard") "$rules"; }
edited_rules() { check_queries "$dashboard" <(sed "$1" "$rules"); }
check "a misspelt metric in a panel" "*panel 'Resident memory': there is no metric beachd_resident_byte <exit 1>" \
  edited_dashboard s/beachd_resident_bytes/beachd_resident_byte/
check "a misspelt metric in an alert" "cluster: alert BeachDBMemberLags: there is no metric beach_raft_member_lag_entries <exit 1>" \
  edited_rules s/beachd_raft_member_lag/beach_raft_member_lag/
check "a misspelt label, label value and grouping label" "*has no label rout *has no value reads *has the label members <exit 1>" \
  edited_rules 's/route="write"/rout="write"/; s/route="read"/route="reads"/; s/ignoring (member)/ignoring (members)/'
check "a cluster's metric in a general alert" "standalone: alert BeachDBNotReady: there is no metric beachd_raft_healthy <exit 1>" \
  edited_rules s/beachd_ready/beachd_raft_healthy/
check "a syntax error and a misspelt legend" "*beachd_level_bytes*got: nil*parse error*<exit 1>" \
  edited_dashboard 's/{{level}}/{{levels}}/; s/topk(10,/topk(10/'

[ "$failures" -eq 0 ]
