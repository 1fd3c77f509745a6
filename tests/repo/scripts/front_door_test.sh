#!/bin/bash
# Checks the targets and the help of the Makefile. Nothing is built, because make only does dry runs.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
unset MAKEFLAGS MAKELEVEL MFLAGS SUITE LAYER CTEST_ARGS WHAT

failures=0
check() {  # DESCRIPTION EXPECTED FOUND
  if [ "$2" != "$3" ]; then
    printf 'FAILED: %s\n  expected: %s\n  found:    %s\n' "$1" "$2" "$3"
    failures=$((failures + 1))
  else
    echo "ok: $1"
  fi
}
# Prints the programs that a target runs, in order and without their arguments.
plan() { make -C "$root" -n "$1" | sed -nE 's, [^ ]+\.txt,,; s,.*\b(scripts/[a-z/-]+|bin/[a-z]+).*,\1,p' | uniq | xargs; }

check "make alone prints the help" "$(make -C "$root" help)" "$(make -C "$root")"
check "every target is in the help" \
  "$(sed -n 's/^\.PHONY: //p' "$root/Makefile" | sort | xargs)" \
  "$(make -C "$root" help | awk '$1 == "make" { print $2 }' | sort | xargs)"
check "the help begins with what a newcomer needs" "run serve beach cluster cluster-stop test install docs clean help" \
  "$(make -C "$root" help | awk '$1 == "make" && ++count <= 10 { print $2 }' | xargs)"
first_run=$(sed -n 's/^FIRST_RUN := //p' "$root/Makefile")
check "the README states the Makefile's time for make run" 1 "$(grep -c "^make run .*# $first_run " "$root/README.md")"
check "make run shows each result before it builds the next program" \
  "scripts/setup/install-packages scripts/setup/install-rust scripts/build scripts/demo/first-result scripts/build scripts/demo/first-server scripts/build scripts/demo/main-job" \
  "$(plan run | sed 's,bin/beachd ,,g')"
check "make run builds the server before the tools" "recovery_example beachd beach" \
  "$(make -C "$root" -n run | awk '$1 == "scripts/build" { print $3 }' | xargs)"
check "make install uses the build of make run" release \
  "$(make -C "$root" -n run install | awk '$1 == "scripts/build" { print $2 }' | sort -u | xargs)"
check "the released preset for packagers exists" 2 \
  "$(cd "$root" && cmake --list-presets=all | grep -c '"package"')"
check "make cluster installs, builds, starts the nodes" \
  "scripts/setup/install-packages scripts/setup/install-rust scripts/build scripts/local-cluster" "$(plan cluster)"
check "make test installs only Debian's packages and Rust, builds, tests" \
  "scripts/setup/install-packages scripts/setup/install-rust scripts/setup/install-promtool scripts/build scripts/run-tests" \
  "$(plan test)"
tiers_of() { make -C "$root" -n "$@" | awk '$1 == "scripts/run-tests" { print $3 }' | xargs; }
check "make test-all runs the tests of make test, and then the others" "release extra" "$(tiers_of test-all)"
check "make test-all runs a selected suite once" server/inspector "$(tiers_of test-all SUITE=server/inspector)"
check "make test-all installs every tool before the first test" \
  "scripts/setup/install-packages scripts/setup/install-rust scripts/setup/install-npm-packages scripts/setup/install-web-packages scripts/setup/install-conda-packages scripts/setup/install-python-tools scripts/setup/install-promtool scripts/setup/build-go-program $(plan test)" \
  "$(plan test-all)"
check "make install installs packages, builds, installs" \
  "scripts/setup/install-packages scripts/setup/install-rust scripts/build scripts/install" "$(plan install)"
check "make install says where" "scripts/install /opt/beach" \
  "$(make --no-print-directory -C "$root" -n install PREFIX=/opt/beach | tail -n 1)"
check "make deb installs packages, builds, packs" \
  "scripts/setup/install-packages scripts/setup/install-rust scripts/build scripts/release/build-deb" "$(plan deb)"
check "make test uses the build of make run" release \
  "$(make -C "$root" -n test | awk '$1 == "scripts/run-tests" { print $2 }')"
# Prints the tiers and checks of make sanitize, in a folder that has only the Makefile.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
sanitize() {
  make -C "$work" -f "$root/Makefile" -n sanitize "$@" |
    awk '$1 == "scripts/run-tests" { print $2 ":" $3 } $1 ~ /check-tiers/ { print "tiers" }' | xargs
}
check "make sanitize runs make test-all too, if check-tiers would lack its results" \
  "release:release release:extra asan-ubsan:asan tsan:tsan tiers" "$(sanitize)"
check "make sanitize does not check the tiers after a selection of tests" "asan-ubsan:wal tsan:wal" "$(sanitize LAYER=wal)"
mkdir -p "$work/build/release/results"
touch "$work/build/release/results/label_extra.xml"
check "make sanitize runs both sanitizer builds, and checks the tiers" "asan-ubsan:asan tsan:tsan tiers" "$(sanitize)"
check "make serve builds only the server" "scripts/build release beachd" "$(make -C "$root" -n serve | grep scripts/build)"
compiles_crash() { ninja -C "$BEACHDB_BUILD_DIR" -t commands "$@" | grep -cE -m 1 -- ' -c [^ ]*(unity_crash|tools/crash/)' || true; }
check "the program crash needs tools/crash, but those of make run do not" "1 0" \
  "$(compiles_crash crash) $(compiles_crash recovery_example beach beachd)"
check "WHAT selects a drill, and ARGS reaches it" "scripts/check/undo-drill --keys 10" \
  "$(make --no-print-directory -C "$root" -n drill WHAT=undo ARGS='--keys 10' | tail -n 1)"
for target in bench check drill; do
  check "make $target refuses an unknown WHAT" "make $target: set WHAT to one of these: 2" \
    "$({ make --no-print-directory -C "$root" "$target" WHAT=tea 2> /dev/null || echo $?; } | grep -v '^  ' | xargs)"
  choices=$(make -C "$root" "$target" WHAT=list | awk '/^  / { print $1 }')
  for what in $choices; do
    check "make $target WHAT=$what runs no missing script" "" \
      "$(make -C "$root" -n "$target" WHAT="$what" | grep -oE '\b(scripts|tests)/[a-z_/.-]+' |
        while read -r path; do [ -e "$root/$path" ] || echo "$path"; done)"
  done
done
for step in setup/install-ruff check/check-{format,scripts,python,python-package,rust,web,the-checks,cpp} \
  "check/check-cpp --alone" "run-tests tsan .*"; do
  check "make check has the step $step" 1 "$(make -C "$root" -n check | grep -c "scripts/$step\$")"
done

[ "$failures" -eq 0 ] || exit 1
