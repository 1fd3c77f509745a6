#!/bin/bash
# Checks which stages .ci/run runs, and when it fails. A stub takes the place of make.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

mkdir -p stubs .ci build/tsan/races logs
cp "$root/.ci/run" .ci
cat > stubs/make << 'END'
#!/bin/bash
echo "$1" >> "$CALLS"
echo "$*" > last_call
[ "$1" != "${FAILS_AT-}" ] || exit 2
[ "$1" != "${KILLED_AT-}" ] || kill -KILL $$
[ "$1" != "${HANGS_AT-}" ] || { eval "${FIRST-}"; exec sleep infinity; }
END
chmod +x stubs/make
commit() { git -c user.name=test -c user.email=test@example.org commit --quiet --allow-empty --no-gpg-sign -m "$1"; }
# A git hook that runs the tests would otherwise direct these commits to its own repository.
for variable in $(git rev-parse --local-env-vars); do unset "$variable"; done
git init --quiet --template= .
commit first

# Runs .ci/run with the given variables. Prints its exit code, the targets and what it has left out.
ci() {
  local status=0
  : > calls
  env -u BEACHDB_CI_SECONDS -u BEACHDB_CI_THIRD CALLS="$work/calls" PATH="$work/stubs:$PATH" TMPDIR="$work/logs" \
    "$@" .ci/run &> said || status=$?
  echo "$status: $(xargs < calls); left out:$(awk '/LEFT OUT/ { printf " %s", $3 }' said)"
}

check "with enough time, every stage runs" "0: check-code test-all tsan asan; left out:" ci
check "the plan comes first, and the end says that it was completed" \
  "ci: the plan *make check-code *make test-all *make tsan *make asan CTEST_ARGS='-I 2,,3'*the whole plan has passed*" cat said
stages=()
for stage in check-code test-all tsan asan; do
  stages+=("$stage")
  check "a failure of $stage ends the run with an error" "2: ${stages[*]}; left out:" ci FAILS_AT="$stage"
  check "the summary names the failure of $stage" "ci: make $stage *FAILED" tail -n 1 said
done
check "a stage that is killed before the limit has failed" "137: check-code test-all tsan; left out:" ci KILLED_AT=tsan

asan_call() { ci "$@" > /dev/null; cat last_call; }
for third in 3 1 2; do
  commit "takes third $third"
  check "the next commit takes third $third" "asan CTEST_ARGS=-I $third,,3" asan_call
done
check "a variable selects the third" "asan CTEST_ARGS=-I 1,,3" asan_call BEACHDB_CI_THIRD=1
check "there is no fourth third" "2: ; left out:" ci BEACHDB_CI_THIRD=4
git rev-parse HEAD > .git/shallow
check "a shallow clone takes the third from the commit's ID" \
  "asan CTEST_ARGS=-I $((0x$(git rev-parse --short=7 HEAD) % 3 + 1)),,3" asan_call

# The real ctest must divide the tests of a label among the thirds, whatever other tests there are.
mkdir thirds
for n in 1 2 3 4 5 6 7 8 9 10; do
  printf 'add_test(t%s true)\nset_tests_properties(t%s PROPERTIES LABELS %s)\n' "$n" "$n" "$([ $((n % 4)) = 0 ] && echo other || echo asan)"
done > thirds/CTestTestfile.cmake
all_thirds() {
  for third in 1 2 3; do ctest --test-dir thirds -N -L '^asan$' -I "$third,,3"; done | awk '/Test +#/ { print $NF }' | sort -V
}
check "the thirds have each test exactly once" "t1 t2 t3 t5 t6 t7 t9 t10" all_thirds

check "without time, only the sanitizers are left out" "0: check-code test-all; left out: tsan asan" ci BEACHDB_CI_SECONDS=0
check "the end says that the plan is incomplete" "*INCOMPLETE*tsan asan" tail -n 1 said
check "without time, make test-all can still fail the run" "2: check-code test-all; left out:" \
  ci BEACHDB_CI_SECONDS=0 FAILS_AT=test-all
check "a sanitizer stage is stopped at the limit" "0: check-code test-all*; left out: tsan asan" \
  ci BEACHDB_CI_SECONDS=2 HANGS_AT=tsan

# This stub of timeout records the time that a stage gets. It kills the stage STOPS_AT as soon as that
# has run FIRST, and clock.sh then moves the script's clock beyond the limit.
cat > stubs/timeout << 'END'
#!/bin/bash
echo "$3" >> granted
echo "$5" >> "$CALLS"
[ "$5" = "${STOPS_AT-}" ] || exit 0
eval "${FIRST-}"
touch stopped
exit 137
END
chmod +x stubs/timeout
cat > clock.sh << 'END'
make() { command make "$@"; [ "$1" != test-all ] || SECONDS=3600; }
set -T
trap '[ "$BASHPID" != $$ ] || [ ! -e stopped ] || { rm stopped; SECONDS=4800; }' DEBUG
unset BASH_ENV
END
late_ci() { ci BASH_ENV="$work/clock.sh" "$@"; }
late_ci STOPS_AT=nothing > /dev/null
check "after an hour, a sanitizer gets at most 20 minutes" "1[12]?? 1[12]??" cat granted
check "a stage that was still making progress is left out" "0: check-code test-all tsan asan; left out: asan" \
  late_ci STOPS_AT=asan FIRST='echo "1/9 Test #1: wal/LogTest.Any ...***Skipped 0.1 sec"'
for line in "1/9 Test #1: wal/LogTest.Any ...***"{Failed,Timeout,"Exception: SegFault","Not Run"}"   0.1 sec" "FAILED: wal_test"; do
  check "'$line' before the limit fails the run" "1: check-code test-all tsan asan; left out:" \
    late_ci STOPS_AT=asan FIRST="echo '$line'"
done
# tee truncates the log when it starts, so the stub waits for that before it makes the log older.
check "a stage that had been silent for long fails the run" "1: check-code test-all tsan asan; left out:" \
  late_ci STOPS_AT=asan FIRST='echo Start; until grep -q Start logs/*; do sleep 0.01; done; touch -d "20 minutes ago" logs/*'
check "a race that was reported before the limit fails the run" "1: check-code test-all tsan; left out:" \
  late_ci STOPS_AT=tsan FIRST='echo "WARNING: ThreadSanitizer: data race" > build/tsan/races/report.1'

[ "$failures" -eq 0 ] || exit 1
