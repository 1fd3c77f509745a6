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
# The tarball has a prebuilt addon that fits no machine, so the installation falls back to compiling.
mkdir "$work/checkout/bindings/node/prebuilt"
echo "for another platform" > "$work/checkout/bindings/node/prebuilt/beachdb.node"
(
  PATH=$plain_path  # npm runs much faster without the sanitizer's runtime
  BEACHDB_PREFIX=$prefix BEACHDB_BUILD_TYPE=None install_package "$work/project" "$(pack)"
  test_lock_file "$work/project"
)
# The tests create about a thousand databases, and their syncs would take most of the time.
[ ! -w /dev/shm ] || export TMPDIR=/dev/shm
test_package "$work/project"
# shellcheck source=tests/packages/node/guide_and_keyspaces.sh
. "$root/tests/packages/node/guide_and_keyspaces.sh"
test_guide "$work/project"
test_keyspaces "$work/project" "$prefix/include" "$prefix/$(cached CMAKE_INSTALL_LIBDIR)"
test_server_directory "$work/project"
# Checks that the package still offers what its releases did (tests/packages/released/README.md).
run_empty node "$root/tests/packages/released/api/node/package.cjs" "$work/project"

# The remaining checks cover the choice between the prebuilt addon and a compiled one.
package=$work/project/node_modules/beachdb
mkdir "$work/without-cmake"
ln -s "$(command -v env)" "$work/without-cmake"
node=$(command -v node)
# Runs node without CMake. Prints its exit code and the parts of its output that match the pattern $1.
outcome() {
  local code=0
  PATH=$work/without-cmake "$node" "${@:2}" > "$work/output" 2>&1 || code=$?
  echo "$code $(grep -Eo "$1" "$work/output" | paste -sd '|')"
}
mv "$package/build/beachdb.node" "$work"
check "the installation says why it compiles, and what that needs" \
  "1 addon does not load|from source instead|apt-get install" \
  "$(outcome 'addon does not load|from source instead|apt-get install' "$package/scripts/build.js")"
check "without the install script, loading names the remedy" \
  "1 does not load on this machine|npm rebuild" \
  "$(outcome 'does not load on this machine|npm rebuild' "$package")"

mv "$work/beachdb.node" "$package/prebuilt"
check "a prebuilt addon works without the install script" "0 " "$(outcome . "$package")"
check "BEACHDB_FROM_SOURCE ignores the prebuilt addon" "1 apt-get install" \
  "$(BEACHDB_FROM_SOURCE=1 outcome 'apt-get install' "$package/scripts/build.js")"
echo "from an earlier installation" > "$package/build/beachdb.node"
check "a prebuilt addon installs without a compiler" "0 " "$(outcome . "$package/scripts/build.js")"
check "the prebuilt addon replaces an earlier one" "0 " "$(outcome . "$package")"
[ "$failures" -eq 0 ]
