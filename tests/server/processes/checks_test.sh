#!/bin/bash
# The functions of checks.sh report a failure whenever a command fails or prints the wrong text.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

print_and_fail() { echo "$1"; return 3; }
failing_pipeline() { print_and_fail a | cat; }

# Each check under test runs in a subshell, so its failure is not counted here.
check "equal output passes" "ok: x" check_same x echo a == echo a
check "different output fails" "FAILED: x*<exit 1>" check_same x echo a == echo b
check "a missing line end fails" "FAILED: x*<exit 1>" check_same x echo a == printf a
check "two failed commands fail" "FAILED: x*'false' exited with 1*<exit 1>" check_same x false == false
check "a failure after the right output fails" "FAILED: x*exited with 3*<exit 1>" \
  check_same x echo a == print_and_fail a
check "a failure inside a pipeline fails" "FAILED: x*exited with 3*<exit 1>" \
  check_same x failing_pipeline == echo a
check "two silent commands fail" "FAILED: x*printed nothing*<exit 1>" check_same x true == true
check "a missing separator fails" "FAILED: x*expected ==*" check_same x echo a echo a
check "a wildcard does not hide an exit code" "FAILED: x*<exit 3>" check x "a*" print_and_fail a

# The shell creates the log of a background process only some time after it has started the process.
true &
ended=$!
wait "$ended"
server=$ended check "a log that does not exist yet has no lines" "*<exit 1>" await_line late.log ready

[ "$failures" -eq 0 ]
