#!/bin/bash
# What was released goes on working (README.md): the part "server" of the check, with the build under test.
# shellcheck source=tests/packages/install/installed_tree.sh
. "$(dirname "$0")/../install/installed_tree.sh"
install_into_prefix
# Python does not load the library here, and its wrapper would switch off leak detection in beachd.
rm "$work/bin/python3"
"$root/tests/packages/released/check" "$prefix" "$prefix/bin" server
