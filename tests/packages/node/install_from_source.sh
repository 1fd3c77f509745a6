#!/bin/bash
# Installs the Node package as a user does, with the optimized engine, and tests it. It compiles the
# engine from a tarball, from a copy of the checkout, and in a linked checkout. The last two builds
# are not optimized, to save time.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# shellcheck source=tests/packages/node/package.sh
. "$root/tests/packages/node/package.sh"
unset BEACHDB_PREFIX BEACHDB_BUILD_TYPE

copy_checkout
tarball=$(pack)
mv "$work/checkout" "$work/hidden"  # The tarball must not need the checkout.
install_package "$work/from-tarball" "$tarball"
mv "$work/hidden" "$work/checkout"
test_package "$work/from-tarball"
test_lock_file "$work/from-tarball"

export BEACHDB_BUILD_TYPE=None
mkdir "$work/copied"
echo install-links=true > "$work/copied/.npmrc"
install_package "$work/copied" "$work/checkout/bindings/node"
test_example "$work/copied"
test_lock_file "$work/copied"
# A linked package fetches its own dependencies.
mkdir "$work/linked"
echo install-links=false > "$work/linked/.npmrc"
install_package "$work/linked" --no-offline "$work/checkout/bindings/node"
test_example "$work/linked"
test_lock_file "$work/linked"

echo "PROOF node-package installations=3"
