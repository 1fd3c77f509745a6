#!/bin/bash
# Provides functions for scripts that run a cluster of beachd nodes on loopback. Source this file,
# and call use_cluster first.
#
# Nodes are numbered from 1. Node N keeps its data in DIRECTORY/nodeN, its log in nodeN.log and its
# pid in nodeN.pid. Its client port is FIRST_PORT + N - 1, and its peer port is 10000 higher.
#
# BEACHDB_BIN_DIR is the folder that holds the programs (default: bin).
cluster_dir=
cluster_port=
node_launcher=()  # a command that runs beachd, such as setsid

# use_cluster DIRECTORY FIRST_PORT: selects the cluster that the other functions work on.
use_cluster() {
  mkdir -p "$1"
  cluster_dir=$(realpath "$1")
  cluster_port=$2
}

node_port() { echo $((cluster_port + $1 - 1)); }
node_peer_port() { echo $((cluster_port + $1 - 1 + 10000)); }

# node_addresses N...: prints the client addresses of the nodes, separated by commas.
node_addresses() {
  local node list=
  for node; do list+=,127.0.0.1:$((cluster_port + node - 1)); done
  echo "${list#,}"
}

# Prints the local ports of all listening TCP sockets, in four hexadecimal digits.
listening_ports() {
  local table
  for table in /proc/net/tcp /proc/net/tcp6; do
    [ ! -r "$table" ] || awk '$4 == "0A" { sub(/.*:/, "", $2); print $2 }' "$table"
  done
}

# taken_port PORT...: prints the first port on which a process listens. Fails if all are free.
taken_port() {
  local port listening
  listening=$(listening_ports)
  for port; do
    if [[ $listening == *$(printf '%04X' "$port")* ]]; then echo "$port"; return 0; fi
  done
  return 1
}

# free_first_port COUNT: prints a FIRST_PORT that leaves the ports of COUNT nodes free. All of them
# are below 32768, where Linux starts to assign ports to outgoing connections. The search
# starts from the pid, so that scripts that start together choose different ports.
free_first_port() {
  local first attempt
  for attempt in {0..99}; do
    first=$((20000 + ($$ + 97 * attempt) % 270 * 10))
    # The members in tests/packages/released have these ports.
    case $first in 21620 | 21630) continue ;; esac
    # shellcheck disable=SC2046
    if ! taken_port $(seq "$first" $((first + $1 - 1))) \
      $(seq $((first + 10000)) $((first + 10000 + $1 - 1))) > /dev/null; then
      echo "$first"
      return 0
    fi
  done
  echo "found no free ports for $1 nodes between 20000 and 32700" >&2
  return 1
}

# node_pid N: prints the recorded pid. Fails unless that process is a beachd on the node's
# directory, because the system may have given the pid to another process.
node_pid() {
  local pid words
  [ -r "$cluster_dir/node$1.pid" ] && read -r pid < "$cluster_dir/node$1.pid" || return 1
  { mapfile -d '' words < "/proc/$pid/cmdline"; } 2> /dev/null || return 1
  [[ ${words[0]:-} == */beachd && ${words[2]:-} == "$cluster_dir/node$1" ]] && echo "$pid"
}

# process_runs PID: succeeds until the process has exited and closed its files. The main thread can
# become a zombie before that, while other threads still hold the ports and the directory's lock.
process_runs() {
  local stat fields
  { read -r stat < "/proc/$1/stat"; } 2> /dev/null || return 1
  read -r -a fields <<< "${stat##*) }"
  local state=${fields[0]} threads=${fields[17]}
  [[ $state != Z ]] || ((threads > 1))
}

# create_peer_secret FILE: writes a new secret that only this account can read.
create_peer_secret() { (umask 077 && od -An -tx1 -N32 /dev/urandom | tr -d ' \n' > "$1"); }

# start_node N auto|init|join|off [OPTION...]: starts a node, and does not wait for it to be ready.
# The node looks for its cluster at the peer ports of nodes 1 to 3.
start_node() {
  local node=$1 pid peers=()
  [ "$2" = off ] || peers=(--cluster-peers
    "127.0.0.1:$(node_peer_port 1),127.0.0.1:$(node_peer_port 2),127.0.0.1:$(node_peer_port 3)")
  "${node_launcher[@]}" "${BEACHDB_BIN_DIR:-bin}/beachd" --dir "$cluster_dir/node$node" \
    --bind 127.0.0.1 --port "$(node_port "$node")" --peer-port "$(node_peer_port "$node")" \
    --http-port off --cluster "$2" "${peers[@]}" "${@:3}" \
    < /dev/null >> "$cluster_dir/node$node.log" 2>&1 &
  pid=$!
  echo "$pid" > "$cluster_dir/node$node.pid"
  # node_pid recognises the process only after it has executed beachd.
  until node_pid "$node" > /dev/null || ! process_runs "$pid"; do sleep 0.005; done
}

# stop_node N [SIGNAL]: signals the node, if it runs, and waits until it has exited. Returns the
# node's exit code if this shell started it, and 0 otherwise.
stop_node() {
  local pid status=0
  if pid=$(node_pid "$1"); then
    { kill "-${2:-TERM}" "$pid" && wait "$pid"; } 2> /dev/null || status=$?
    [ "$status" -ne 127 ] || status=0  # The process is not a child of this shell.
    while process_runs "$pid"; do sleep 0.02; done
  fi
  rm -f "$cluster_dir/node$1.pid"
  return "$status"
}

# Kills all nodes. It is meant for an EXIT trap.
kill_cluster() {
  local file
  [ -n "$cluster_dir" ] || return 0
  for file in "$cluster_dir"/node*.pid; do
    file=${file##*/node}
    stop_node "${file%.pid}" KILL || true
  done
}

# beach_at N ARGUMENT...: runs beach against a node.
beach_at() { "${BEACHDB_BIN_DIR:-bin}/beach" --connect "$(node_addresses "$1")" "${@:2}"; }

# await_voters N...: waits until each of the nodes reports a healthy cluster with that many voters.
# Fails, with the end of the node's log, if a node exits or 60 seconds pass.
await_voters() {
  local node other report until=$((SECONDS + 60))
  for node; do
    until report=$(beach_at "$node" cluster status --wait 1 --voters $# 2>&1); do
      for other; do
        node_pid "$other" > /dev/null || { node_failed "$other" "has exited"; return 1; }
      done
      if [ "$SECONDS" -gt "$until" ]; then
        node_failed "$node" "reports no healthy cluster of $# voters:"$'\n'"$report"
        return 1
      fi
    done
  done
}

node_failed() {
  printf 'node %s %s\nThe end of %s:\n' "$1" "$2" "$cluster_dir/node$1.log" >&2
  tail -n 10 "$cluster_dir/node$1.log" >&2
}

# node_field N NAME: prints a top-level field of the node's status, such as `node` or `role`.
node_field() {
  local report
  report=$(beach_at "$1" cluster status --json) || [ $? -eq 1 ] || return
  [[ $report =~ \"$2\":\ ?\"?([^\",\}]*) ]] && echo "${BASH_REMATCH[1]}"
}

# leader_among N...: prints the number of the node that leads. Fails if none does in 60 seconds.
leader_among() {
  local node until=$((SECONDS + 60))
  while [ "$SECONDS" -le "$until" ]; do
    for node; do
      if [ "$(node_field "$node" role)" = leader ]; then echo "$node"; return 0; fi
    done
    sleep 0.05
  done
  echo "none of the nodes $* is the leader" >&2
  return 1
}
