#!/bin/bash
# Checks the targets and the help of the Makefile, and that the CI script fails when a step fails.
# Nothing is built, because make either does a dry run or is replaced by a stub.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset MAKEFLAGS MAKELEVEL MFLAGS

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
plan() { make -C "$root" -n "$1" | sed -nE 's,.*\b(scripts/[a-z-]+|bin/[a-z]+).*,\1,p' | xargs; }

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
  "scripts/setup/install-packages scripts/setup/install-rust scripts/build" "$(plan install)"
check "make install says where" "cmake --install build/release --prefix /opt/beach" \
  "$(make --no-print-directory -C "$root" -n install PREFIX=/opt/beach | tail -n 1)"
check "make deb installs packages, builds, packs" \
  "scripts/setup/install-packages scripts/setup/install-rust scripts/build scripts/release/build-deb" "$(plan deb)"
for step in install-ruff check-format check-scripts check-python check-python-package check-rust check-web check-the-checks \
  "build clang lint all_verify_interface_header_sets" "build tsan"; do
  check "make check has the step $step" 1 "$(make -C "$root" -n check | grep -c "scripts/$step\$")"
done

# Run .ci/run with a stub for make, which fails on the target named in FAILS_AT.
mkdir "$work/bin"
cat > "$work/bin/make" << 'END'
#!/bin/bash
echo "$1" >> "$WORK/calls"
[ "$1" != "$FAILS_AT" ]
END
chmod +x "$work/bin/make"
ci() {  # takes the target that should fail; sets $status and $calls
  : > "$work/calls"
  status=0
  WORK=$work FAILS_AT=$1 PATH=$work/bin:$PATH "$root/.ci/run" > /dev/null || status=$?
  calls=$(xargs < "$work/calls")
}
ci none
check "ci: all well" "0: check-code test" "$status: $calls"
ci check-code
check "ci: a failed make check-code fails it" "1: check-code" "$status: $calls"
ci test
check "ci: a failed make test fails it" "1: check-code test" "$status: $calls"

[ "$failures" -eq 0 ] || exit 1
