#!/bin/bash
# Checks which stages .ci/run runs, and when it fails. A stub takes the place of make.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

mkdir stubs
cat > stubs/make << 'END'
#!/bin/bash
echo "$1" >> "$CALLS"
[ "$1" != "${HANGS_AT-}" ] || exec sleep infinity
[ "$1" != "${FAILS_AT-}" ]
END
chmod +x stubs/make

# Runs .ci/run with the given variables. Prints its exit code, the targets and what it has left out.
ci() {
  local status=0
  : > calls
  env -u BEACHDB_CI_SECONDS CALLS="$work/calls" PATH="$work/stubs:$PATH" "$@" "$root/.ci/run" > said || status=$?
  echo "$status: $(xargs < calls); left out:$(awk '/LEFT OUT/ { printf " %s", $3 }' said)"
}

check "with enough time, every stage runs" "0: check-code test asan tsan check-tiers; left out:" ci
stages=()
for stage in check-code test asan tsan check-tiers; do
  stages+=("$stage")
  check "a failure of $stage ends the run with an error" "1: ${stages[*]}; left out:" ci FAILS_AT="$stage"
done
check "without time, only the sanitizers are left out" "0: check-code test; left out: asan tsan" \
  ci BEACHDB_CI_SECONDS=0
check "without time, make test can still fail the run" "1: check-code test; left out:" \
  ci BEACHDB_CI_SECONDS=0 FAILS_AT=test
check "a sanitizer stage is stopped at the limit" "0: check-code test*; left out: asan tsan" \
  ci BEACHDB_CI_SECONDS=2 HANGS_AT=asan

[ "$failures" -eq 0 ] || exit 1
