#!/bin/bash
# Installs a tarball of the Node package outside the checkout, and tests it there. The package links
# the library under test, with its sanitizers. install_from_source.sh compiles the engine instead.
plain_path=$PATH
# shellcheck source=tests/packages/install/installed_tree.sh
. "$(dirname "$0")/../install/installed_tree.sh"
# shellcheck source=tests/packages/node/package.sh
. "$root/tests/packages/node/package.sh"
unset NODE_PATH

if [ ! -d "$modules" ]; then
  echo "skipped: the package's dependencies are missing: run scripts/setup/install-npm-packages"
  exit 0
fi

cmake --install "$build" --prefix "$prefix" --component dev > "$work/install.log"
cmake --install "$build" --prefix "$prefix" --component runtime >> "$work/install.log"
copy_checkout
(
  PATH=$plain_path  # npm runs much faster without the sanitizer's runtime
  BEACHDB_PREFIX=$prefix BEACHDB_BUILD_TYPE=None install_package "$work/project" "$(pack)"
)
# The tests create about a thousand databases, and their syncs would take most of the time.
[ ! -w /dev/shm ] || export TMPDIR=/dev/shm
test_package "$work/project"
# Checks that the package still offers what its releases did (tests/packages/released/README.md).
run_empty node "$root/tests/packages/released/api/node/package.cjs" "$work/project"
