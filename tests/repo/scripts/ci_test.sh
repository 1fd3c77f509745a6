#!/bin/bash
# Checks which stages .ci/run runs, and when it fails. A stub takes the place of make.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

mkdir -p stubs .ci build/tsan/races
cp "$root/.ci/run" .ci
cat > stubs/make << 'END'
#!/bin/bash
echo "$1" >> "$CALLS"
[ "$1" != "${HANGS_AT-}" ] || { eval "${FIRST-}"; exec sleep infinity; }
[ "$1" != "${FAILS_AT-}" ] || exit 2
END
chmod +x stubs/make

# Runs .ci/run with the given variables. Prints its exit code, the targets and what it has left out.
ci() {
  local status=0
  : > calls
  env -u BEACHDB_CI_SECONDS CALLS="$work/calls" PATH="$work/stubs:$PATH" "$@" .ci/run &> said || status=$?
  echo "$status: $(xargs < calls); left out:$(awk '/LEFT OUT/ { printf " %s", $3 }' said)"
}

check "with enough time, every stage runs" "0: check-code test asan tsan check-tiers; left out:" ci
stages=()
for stage in check-code test asan tsan check-tiers; do
  stages+=("$stage")
  check "a failure of $stage ends the run with an error" "2: ${stages[*]}; left out:" ci FAILS_AT="$stage"
done
check "without time, only the sanitizers are left out" "0: check-code test; left out: asan tsan check-tiers" \
  ci BEACHDB_CI_SECONDS=0
check "without time, make test can still fail the run" "2: check-code test; left out:" \
  ci BEACHDB_CI_SECONDS=0 FAILS_AT=test
check "a sanitizer stage is stopped at the limit" "0: check-code test*; left out: asan tsan check-tiers" \
  ci BEACHDB_CI_SECONDS=2 HANGS_AT=asan
# The stub has printed its line long before the limit, even on a busy machine.
check "a test that failed before the limit fails the run" "1: check-code test asan; left out:" \
  ci BEACHDB_CI_SECONDS=10 HANGS_AT=asan FIRST='echo "1/9 Test #1: wal/LogTest.Any ...***Failed 0.1 sec"'
echo "WARNING: ThreadSanitizer: data race" > build/tsan/races/report.1
check "a race that was reported before the limit fails the run" "1: *" ci BEACHDB_CI_SECONDS=0

# This stub reports the time that a stage gets, and slow.sh makes make test seem to take an hour.
printf '#!/bin/bash\necho "$3" >> "$CALLS"\n' > stubs/timeout
chmod +x stubs/timeout
echo 'make() { [ "$1" != test ] || SECONDS=3600; }' > slow.sh
check "after an hour, a sanitizer gets at most 20 minutes" "0: 1[12]?? 1[12]??; left out:" ci BASH_ENV="$work/slow.sh"

[ "$failures" -eq 0 ] || exit 1
