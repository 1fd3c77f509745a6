#!/bin/bash
# Checks that scripts/run-tests records the duration of each test, and that the real ctest then starts
# the slowest tests first, also in a new clone. Stubs take the place of the build.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"
export XDG_CACHE_HOME=$work/cache
unset CTEST_PARALLEL_LEVEL

mkdir -p scripts stubs tests/repo/scripts
cp "$root/scripts/"{run-tests,test-times} scripts
cp "$root/CMakePresets.json" .
ln -s "$(type -P true)" scripts/build
ln -s "$(type -P true)" stubs/ninja
touch tests/repo/scripts/new_test.sh
PATH=$work/stubs:$PATH

# Creates a new build folder with these tests. A test fails if its name says so.
new_clone() {
  rm -rf build
  mkdir -p build/release
  for name in "$@"; do
    echo "add_test($name $([[ $name == *Fails ]] && echo false || echo true))"
    echo "set_tests_properties($name PROPERTIES LABELS release)"
  done > build/release/CTestTestfile.cmake
}
started() { scripts/run-tests release release -j 2 2>&1 | awk '$1 == "Start" { print $3 }'; }

new_clone wal/Log.Quick repo/scripts/new_test
check "there is nothing to show before a run" "*no run of the preset release*<exit 1>" scripts/test-times
check "an unknown script starts first" "repo/scripts/new_test wal/Log.Quick" started
check "the run is recorded" "2 tests took *" scripts/test-times

cat > results.xml << 'END'
<testsuite>
  <testcase name="wal/Log.Slow" time="500" status="run"/>
  <testcase name="engine/crash/Sizes/Cut.Slower/1" time="600" status="run"/>
  <testcase name="engine/crash/Cut.Slowest" time="900" status="fail"/>
  <testcase name="wal/Log.Skipped" time="0" status="notrun"/>
</testsuite>
END
check "a run shows its own suites and tests, the slowest first" \
  "3 tests took 2000 s* 1500.0    75%      2  engine/crash * 500.0    25%      1  wal * 900.0  engine/crash/Cut.Slowest * 600.0  *" \
  scripts/test-times --record results.xml
check "the record keeps the tests of earlier runs" "2 tests took *wal/Log.Slow *wal/Log.Quick" scripts/test-times --only wal/

new_clone wal/Log.Quick wal/Log.Slow engine/crash/Cut.Slowest engine/crash/Sizes/Cut.Slower/1
check "a new clone starts the slowest tests first" \
  "engine/crash/Cut.Slowest engine/crash/Sizes/Cut.Slower/1 wal/Log.Slow wal/Log.Quick" started

new_clone repo/scripts/unrecorded wal/Log.Fails
check "a failed run is recorded, and still fails" "*slowest tests*wal/Log.Fails*<exit 8>" scripts/run-tests release release -j 2
check "a test that has failed starts first" "wal/Log.Fails repo/scripts/unrecorded <exit 8>" started

[ "$failures" -eq 0 ] || exit 1
