#!/bin/bash
# What was released goes on working (README.md): the part "stored" of the check, with the build under test.
# shellcheck source=tests/packages/install/installed_tree.sh
. "$(dirname "$0")/../install/installed_tree.sh"
install_into_prefix
"$root/tests/packages/released/check" "$prefix" "$prefix/bin" stored
