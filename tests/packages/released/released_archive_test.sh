#!/bin/bash
# Runs the part "archive" of the compatibility check (README.md) on the build under test.
#
# The part holds the ports 21621 to 21623 and 21631 to 21634 without listening on them, so several
# runs can share a machine. No other test may listen on those ports.
# shellcheck source=tests/packages/install/installed_tree.sh
. "$(dirname "$0")/../install/installed_tree.sh"
install_into_prefix
# Python does not load the library here, and its wrapper would switch off leak detection in beachd.
rm "$work/bin/python3"
"$root/tests/packages/released/check" "$prefix" "$prefix/bin" archive
