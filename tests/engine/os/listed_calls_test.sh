#!/bin/bash
# Checks that the manual lists every system call that the library makes. A sandbox built from an
# incomplete list would kill the process. The test traces the examples, which together use the whole
# API.
set -euo pipefail
manual=$(cd "$(dirname "$0")/../../.." && pwd)/docs/reference/requirements.md
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
strace -qq -o /dev/null true 2> /dev/null || { echo "skipped: strace cannot trace here"; exit 0; }

# These calls come from the loader, the sanitizers, and the example that kills its child process.
not_ours="access arch_prctl execve exit_group gettid ioctl kill open pipe2 read readlink readlinkat
          sched_getaffinity set_tid_address sigaltstack wait4"

for example in "${BEACHDB_BUILD_DIR:?names the build}"/example_*; do
  cd "$(mktemp -d -p "$work")"
  # Disable the leak sanitizer, which uses ptrace and so cannot run under strace.
  ASAN_OPTIONS=detect_leaks=0 strace -f -qq -A -o "$work/trace" "$example" > /dev/null
done
made=$(sed -nE 's/^[0-9]+ +([a-z0-9_]+)\(.*/\1/p' "$work/trace" | sort -u)
grep -qx fdatasync <<< "$made" || { echo "FAILED: not even a sync was seen"; exit 1; }

listed=$(sed -n '/^### System calls/,$p' "$manual")
status=0
for call in $made; do
  if [[ $listed != *"\`$call\`"* ]] && ! grep -qw "$call" <<< "$not_ours"; then
    echo "FAILED: docs/reference/requirements.md does not name $call"
    status=1
  fi
done
exit "$status"
