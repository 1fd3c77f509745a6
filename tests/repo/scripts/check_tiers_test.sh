#!/bin/bash
# Checks that scripts/check/check-tiers finds each kind of test that has run in no tier.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

mkdir -p src/storage/wal tests/engine/crash bench examples fuzz scripts/check build/{release,asan-ubsan,tsan}/results
echo "storage/wal: base" > src/LAYERS
printf 'TEST(LogTest, Plain) {}\nTEST_P(LogTest,\n       WithParameter) {}\n' > src/storage/wal/log_test.cc
echo 'TEST_F(KillTest, NeedsInvariants) {}' > tests/engine/crash/kill_test.cc
printf 'SIM_TEST(BenchTest, OwnMacro, 20) {}\nFAILOVER_TEST(ImpliedSuite) {}\n' > bench/run_test.cc
touch examples/basic.py src/storage/wal/in_c_test.c tests/engine/crash/script_test.sh fuzz/log_fuzz.cc scripts/check/may-be-skipped.txt
tests=(wal/LogTest.Plain wal/Sizes/LogTest.WithParameter/4096 wal/in_c_test engine/crash/script_test fuzz/log
  bench/BenchTest.OwnMacro bench/FailoverTest.ImpliedSuite examples/basic.py)

results() {  # FILE STATUS NAME...
  { echo "<testsuite>"; printf "<testcase name='%s' status='$2'/>\n" "${@:3}"; echo "</testsuite>"; } > "build/$1"
}
tiers() { "$root/scripts/check/check-tiers" --root "$work"; }

results release/results/label_release.xml run "${tests[@]}"
check "the results of make test alone are not enough" "*run make test-all first <exit 1>" tiers
results release/results/label_extra.xml run engine/crash/script_test
results asan-ubsan/results/label_asan.xml run engine/crash/KillTest.NeedsInvariants
check "a tier without results is an error" "*run make tsan first <exit 1>" tiers
results tsan/results/label_tsan.xml notrun wal/LogTest.Plain
check "one tier is enough for each test" "tiers: 9 of 9 tests *" tiers
results release/results/label_release.xml run "${tests[@]/engine\/crash\/script_test/other}"
check "a test of make test-all counts" "tiers: 9 of 9 tests *" tiers
results release/results/label_extra.xml notrun engine/crash/script_test

for left_out in "${!tests[@]}"; do
  results release/results/label_release.xml run "${tests[@]:0:left_out}" "${tests[@]:left_out+1}"
  check "${tests[left_out]} is missed if it has no result" "*has not passed in any tier*<exit 1>" tiers
done

results release/results/label_release.xml run "${tests[@]}"
for status in notrun disabled fail; do
  results asan-ubsan/results/label_asan.xml "$status" engine/crash/KillTest.NeedsInvariants
  check "a test with the status $status is named with its file" \
    "*kill_test.cc: engine/crash/KillTest.NeedsInvariants has not*<exit 1>" tiers
done
echo 'engine/crash/KillTest.*' > scripts/check/may-be-skipped.txt
check "a test that depends on the machine is only reported" "*cannot run engine/crash/KillTest.NeedsInvariants*8 of 9*" tiers
touch fuzz/new_fuzz.cc
check "such a test does not excuse another" "*fuzz/new has not passed*<exit 1>" tiers
echo 'SCENARIO(LogTest, Unknown) {}' > src/storage/wal/new_test.cc
check "a file with an unknown macro is an error" "*new_test.cc has no test*<exit 1>" tiers

[ "$failures" -eq 0 ] || exit 1
