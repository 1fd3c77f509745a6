#!/bin/bash
# Runs the unit tests of the alert rules, and checks that every alert is tested and documented.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
rules=$root/packaging/monitoring/beachdb-alerts.yml
cases=$root/tests/server/monitoring/alert_cases.yml

check "the alerts fire and stay silent as expected" "*SUCCESS*" promtool test rules "$cases"

alerts() { sed -n 's/^ *- alert: //p' "$rules"; }
alerts_with() { awk -v key="$1:" '$2 == "alert:" { name = $3 } $1 == key { print name }' "$rules"; }
for annotation in summary cause remedy; do
  check_same "every alert has a $annotation" alerts == alerts_with "$annotation"
done

# Prints the alerts whose test expects both silence and that alert.
tested_alerts() {
  awk '$2 == "name:" { name = $3 }
       /exp_samples: \[\]/ { silent[name] = 1 }
       silent[name] && index($0, "alertname=\"" name "\"") { print name }' "$cases" | uniq
}
check_same "every alert has a test in which it is silent and then fires" alerts == tested_alerts

# Prints each label that an annotation uses but that the alert lacks when it fires in its test.
missing_labels() {
  awk 'FILENAME == ARGV[1] { if ($2 == "name:") name = $3; if (/alertname=/) fired[name] = $0; next }
       $2 == "alert:" { name = $3 }
       { for (i = 1; i <= NF; i++)
           if (sub(/^\$labels\./, "", $i) && !index(fired[name], " " $i "=")) print name, $i }' "$cases" "$1"
}
check "annotations use only labels that their alert has" "" missing_labels "$rules"
check "a label that an alert drops is found" "BeachDBMemberDown instance *" \
  missing_labels <(sed 's/labels.job/labels.instance/' "$rules")

severities() { awk '$2 == "alert:" { name = $3 } $2 == "{severity:" { sub(/}/, ""); print name, $3 }' "$rules"; }
documented() { sed -nE 's/^\| .(BeachDB\w+). \| (\w+) \|.*/\1 \2/p' "$root/docs/reference/metrics.md"; }
check_same "the manual lists every alert with its severity" severities == documented

[ "$failures" -eq 0 ]
