#!/bin/bash
# Tests that `beach backup` removes the temporary directories of killed runs, and nothing else.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
run=
trap 'kill -KILL $run 2> /dev/null || true; stop_beachd KILL || true; rm -rf "$work"' EXIT
verify=(beach backup verify archive --temp-dir scratch)

seq 100000 | sed 's/.*/key&\tvalue&/' | beach --db db load --format tsv - > /dev/null
start_beachd log --dir db --archive archive
await_line log "has base 1"
stop_beachd
mkdir scratch

has_data() { compgen -G 'scratch/beach-*/*/beach-verify-*' > /dev/null; }
state_of() { cut -d ' ' -f 3 "/proc/$1/stat" 2> /dev/null || echo Z; }
suspend_run() {  # Repeats the command until it is suspended during its trial restore. Sets $run.
  for _ in {1..100}; do
    "${verify[@]}" > /dev/null &
    run=$!
    until has_data || ! kill -0 "$run" 2> /dev/null; do :; done
    kill -STOP "$run" 2> /dev/null || true
    until [[ $(state_of "$run") == [TZ] ]]; do :; done
    if has_data; then return; fi
    kill -CONT "$run" 2> /dev/null || true
    wait "$run"
  done
  return 1
}
kill_run() { { kill -KILL "$run" && wait "$run"; } 2> /dev/null || true; }

suspend_run
check "a second run works" "*all is well*" "${verify[@]}"
check "and leaves the files of a living run" "" has_data
kill -CONT "$run"
wait "$run"
check "that run succeeds, and cleans up" "" ls scratch

for later in "verify archive" "changes archive --from now --to now --allow-incomplete"; do
  suspend_run
  kill_run
  check "a killed run leaves data" "" has_data
  read -r -a words <<< "$later"
  beach backup "${words[@]}" --temp-dir scratch > /dev/null 2>&1 || true
  check "backup ${words[0]} removes it" "" ls scratch
done

suspend_run
kill_run
dead=$(echo scratch/beach-*)
lookalike() { mkdir -p "$1/data" && touch "$1/data/mine" "$1/${1##*/}.lock"; }
cp -a "$dead" scratch/beach-copied
mkdir -p scratch/beach-manual/data
lookalike scratch/beach-longer-name
lookalike scratch/beach-shared && chmod 777 scratch/beach-shared
lookalike outside/beach-linked && ln -s ../outside/beach-linked scratch/beach-linked
lookalike scratch/beach-others
chown -R nobody scratch/beach-others 2> /dev/null || rm -r scratch/beach-others
find scratch outside -path "$dead" -prune -o -print | sort > before
ln -s "$work/outside" "$dead/data/link"
"${verify[@]}" > /dev/null
remaining() { find scratch outside | sort; }
check_same "only the dead run's own files are removed" cat before == remaining

[ "$failures" -eq 0 ]
