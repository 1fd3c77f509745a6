#!/bin/bash
# Checks the targets and the help of the Makefile. Nothing is built, because make only does dry runs.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
unset MAKEFLAGS MAKELEVEL MFLAGS SUITE LAYER CTEST_ARGS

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
plan() { make -C "$root" -n "$1" | sed -nE 's,.*\b(scripts/[a-z/-]+|bin/[a-z]+).*,\1,p' | xargs; }

check "make alone prints the help" "$(make -C "$root" help)" "$(make -C "$root")"
check "every target is in the help" \
  "$(sed -n 's/^\.PHONY: //p' "$root/Makefile" | sort | xargs)" \
  "$(make -C "$root" help | awk '$1 == "make" { print $2 }' | sort | xargs)"
check "make run shows a first result before it builds the rest and runs the main job" \
  "scripts/setup/install-packages scripts/setup/install-rust scripts/build scripts/demo/first-result scripts/build scripts/demo/main-job" \
  "$(plan run | sed 's,bin/beachd ,,g')"
check "make install uses the build of make run" release \
  "$(make -C "$root" -n run install | awk '$1 == "scripts/build" { print $2 }' | sort -u | xargs)"
check "the released preset for packagers exists" 2 \
  "$(cd "$root" && cmake --list-presets=all | grep -c '"package"')"
check "make cluster installs, builds, starts the nodes" \
  "scripts/setup/install-packages scripts/setup/install-rust scripts/build scripts/local-cluster" "$(plan cluster)"
check "make test installs, builds, tests" \
  "scripts/setup/install-packages scripts/setup/install-rust scripts/setup/install-npm-packages scripts/setup/install-web-packages scripts/setup/install-conda-packages scripts/setup/install-python-tools scripts/setup/install-promtool scripts/setup/build-go-program scripts/build scripts/run-tests" \
  "$(plan test)"
check "make install installs packages, builds, installs" \
  "scripts/setup/install-packages scripts/setup/install-rust scripts/build scripts/install" "$(plan install)"
check "make install says where" "scripts/install /opt/beach" \
  "$(make --no-print-directory -C "$root" -n install PREFIX=/opt/beach | tail -n 1)"
check "make deb installs packages, builds, packs" \
  "scripts/setup/install-packages scripts/setup/install-rust scripts/build scripts/release/build-deb" "$(plan deb)"
check "make test uses the build of make run" release \
  "$(make -C "$root" -n test | awk '$1 == "scripts/run-tests" { print $2 }')"
check "make sanitize runs both sanitizer builds" "asan-ubsan asan tsan tsan" \
  "$(make -C "$root" -n sanitize | awk '$1 == "scripts/run-tests" { print $2, $3 }' | xargs)"
check "make proof is make soak" "$(make -C "$root" -n soak)" "$(make -C "$root" -n proof)"
for step in setup/install-ruff check/check-{format,scripts,python,python-package,rust,web,the-checks,cpp} \
  "check/check-cpp --alone" "run-tests tsan .*"; do
  check "make check has the step $step" 1 "$(make -C "$root" -n check | grep -c "scripts/$step\$")"
done

[ "$failures" -eq 0 ] || exit 1
