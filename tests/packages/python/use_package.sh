#!/bin/bash
# Runs the examples of the README, the package's tests and the compatibility check against an
# installed Python package, in a temporary directory outside the checkout.
#
#   tests/packages/python/use_package.sh COMMAND...    COMMAND starts the interpreter that has the package
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

package=$("$@" -c 'import beachdb; print(beachdb.__path__[0])')
for file in py.typed _native.pyi; do
  [ -f "$package/$file" ] || { echo "FAILED: the package lacks $file"; exit 1; }
done
needed=$(ldd "$package"/_native.*.so)
case $needed in
  *libbeachdb.so* | *libssl* | *liblua*) echo "FAILED: the package needs more than the engine: $needed"; exit 1 ;;
esac

# The comment after each print call in the README is the line that it must print.
"$root/tests/packages/python/readme_program.sh" > readme.py
sed -n 's/^ *print(.*)  # //p' readme.py > expected
[ -s expected ] || { echo "FAILED: the README has no example that prints"; exit 1; }
"$@" readme.py > printed
diff expected printed || { echo "FAILED: the README's examples print something else"; exit 1; }

cp -r "$root/bindings/python/tests" tests
"$@" -m unittest discover --start-directory tests

tar -xf "$root/tests/packages/released/data/collections.tar.gz" ./db
"$@" "$root/tests/packages/python/server_directory.py" db

# Checks that the package still offers what its releases did (tests/packages/released/README.md).
mkdir released
cd released
"$@" "$root/tests/packages/released/api/python/package.py"
