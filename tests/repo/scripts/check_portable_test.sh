#!/bin/bash
# Checks that scripts/release/check-portable refuses each file that would not run on another system.
# shellcheck disable=SC2016  # the dynamic loader expands $ORIGIN
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
glibc=$(getconf GNU_LIBC_VERSION)
glibc=${glibc#glibc }

expect() {  # CODE TEXT GLIBC_VERSION
  local output code=0
  output=$("$root/scripts/release/check-portable" tree "$3" 2>&1) || code=$?
  [[ $code == "$1" && $output == *"$2"* ]] && return
  echo "FAILED: it should exit with $1 and print '$2', but exited with $code: $output"
  exit 1
}

link_program() {  # [OPTION...]
  cc -x c - -o tree/bin/shell -Ltree/lib -ltide "$@" <<< 'int tide(void); int main(void) { return tide(); }'
}

mkdir -p tree/{bin,lib}
expect 1 "has no program" "$glibc"
cc -shared -fPIC -x c - -o tree/lib/libtide.so <<< 'int tide(void) { return 0; }'
link_program
expect 1 "bin/shell needs libtide.so from the system" "$glibc"
link_program "-Wl,-rpath,$work/tree/lib"
expect 1 "searches for libraries in $work" "$glibc"
link_program '-Wl,-rpath,$ORIGIN/../lib'
expect 0 "" "$glibc"
expect 1 "which glibc 2.9 lacks" 2.9
rm tree/lib/libtide.so
expect 1 "bin/shell needs libtide.so from the system" "$glibc"
