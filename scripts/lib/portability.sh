#!/bin/bash
# Provides the functions that scripts/check/check-arm64 and scripts/check/check-debian-13 share. Source this file.

fail() { echo "${0##*/}: $*" >&2; exit 1; }

# Prints the packages of the section [run] of scripts/setup/packages.txt that programs are linked with.
library_packages() {
  sed -n '/^\[run\]/,/^$/p' scripts/setup/packages.txt | grep -E -- '-dev$'
}

# Prints the further packages that test programs are linked with.
test_library_packages() { printf '%s\n' libgtest-dev libgmock-dev libboost-context1.81-dev; }

# Configures FOLDER for one run of the tests. Further arguments go to CMake.
configure_for_tests() {  # FOLDER [OPTION...]
  cmake -S . -B "$1" -G Ninja -DCMAKE_BUILD_TYPE=Debug "-DCMAKE_CXX_FLAGS_DEBUG=${OPTIMISATION:--O1}" \
    -DBEACHDB_BENCH=OFF "${@:2}" > /dev/null
}

# Builds and runs test programs such as io_test and tests_engine_model, without the tests that match
# EXCLUDED (a filter of GoogleTest). Starts each with the command in the array `launcher`, and adds
# the number of passed tests to `passed`. The tests of a program are divided among `processes` runs.
launcher=()
processes=1
passed=0
run_test_programs() {  # FOLDER EXCLUDED PROGRAM...
  local program part count failed=()
  ninja -C "$1" -k 0 -j "${BEACHDB_JOBS:-$(nproc)}" --quiet "${@:3}"
  for program in "${@:3}"; do
    for ((part = 0; part < processes; part++)); do
      GTEST_TOTAL_SHARDS=$processes GTEST_SHARD_INDEX=$part \
        "${launcher[@]}" "$1/$program" --gtest_brief=1 "--gtest_filter=-$2" 2>&1 |
        tee "$1/$program.log" || failed+=("$program")
      count=$(sed -nE 's/^\[  PASSED  \] ([0-9]+) tests?\.$/\1/p' "$1/$program.log" | tail -n 1)
      passed=$((passed + ${count:-0}))
    done
  done
  [ ${#failed[@]} -eq 0 ] || fail "tests have failed in ${failed[*]}"
}
