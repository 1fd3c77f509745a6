#!/bin/bash
# Provides functions for scripts that run their own beachd on free loopback ports. Source this file.
#
#   start_beachd LOG [OPTION...]  waits until the server is ready; sets $server (its pid), $port
#                                 and $http_port
#   await_line LOG TEXT [COUNT]   waits until LOG has COUNT lines with TEXT; fails if the server exits
#   stop_beachd [SIGNAL]          stops the server, if one is running, and returns its exit code
#
# BEACHDB_BIN_DIR is the folder that holds the programs (default: bin).
server=

await_line() {
  local until=$((SECONDS + 120))
  until [ -e "$1" ] && [ "$(grep -c -- "$2" "$1")" -ge "${3:-1}" ]; do
    if ! kill -0 "$server" 2> /dev/null || [ "$SECONDS" -gt "$until" ]; then
      cat "$1" >&2
      return 1
    fi
    sleep 0.02
  done
}

start_beachd() {
  : > "$1"
  "${BEACHDB_BIN_DIR:-bin}/beachd" --bind 127.0.0.1 --port 0 --http-port 0 "${@:2}" 2> "$1" &
  server=$!
  await_line "$1" 'is ready' || return
  # shellcheck disable=SC2034  # used by the scripts that source this file
  read -r port http_port < <(sed -nE 's/.*is ready.* port=([^ ]+) http-port=([^ ]+).*/\1 \2/p' "$1")
}

stop_beachd() {
  local pid=$server
  server=
  [ -n "$pid" ] || return 0
  { kill "-${1:-TERM}" "$pid" || true; wait "$pid"; } 2> /dev/null
}
