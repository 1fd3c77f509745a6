#!/bin/sh
# Runs before the server in every pod, and keeps it from starting while the value "maintenance" lists
# the pod. An operator can then run the commands for a stopped node in this container.
set -eu
# The first process of a container ignores SIGTERM unless it has a handler.
trap 'exit 143' TERM

marker=/etc/beachdb/maintenance/$POD_NAME
[ -e "$marker" ] || exit 0
echo "$POD_NAME is stopped for maintenance, and its data is in $BEACHD_DIR"
while [ -e "$marker" ]; do sleep 1; done
