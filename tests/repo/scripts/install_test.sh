#!/bin/bash
# Checks that scripts/install uses sudo only for a destination that the user cannot write to.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

mkdir scripts stubs
cp "$root/scripts/install" scripts
printf '#!/bin/bash\necho sudo "$@"\n' > stubs/sudo
chmod +x stubs/sudo
PATH=$work/stubs:$PATH
touch program
cat > CMakeLists.txt << 'END'
cmake_minimum_required(VERSION 3.25)
project(example NONE)
install(FILES program DESTINATION bin)
END
cmake -S . -B build/release -G Ninja > /dev/null

# Without its capabilities, root is subject to file permissions too.
as_user=()
[ "$EUID" -ne 0 ] || as_user=("$(type -P setpriv)" --bounding-set -all --inh-caps -all)
install_as_user() { "${as_user[@]}" scripts/install "$@" 2>&1; }
is_refused() { ! install_as_user "$@"; }
mkdir -p closed closed-bin/bin open-bin/bin
chmod a-w closed closed-bin/bin open-bin

check "a new folder of the user needs no sudo" "*Installing: $work/new/folder/bin/program" \
  install_as_user "$work/new/folder"
check "a writable subfolder of a read-only prefix needs no sudo" "*Installing: $work/open-bin/bin/program" \
  install_as_user "$work/open-bin"
chmod u+w open-bin
check "a read-only subfolder of a writable prefix needs sudo" "*sudo env *--prefix $work/closed-bin" \
  install_as_user "$work/closed-bin"
DESTDIR=$work/stage check "a staged installation needs neither sudo nor ldconfig" \
  "*Installing: $work/stage/usr/local/bin/program" install_as_user /usr/local
DESTDIR=$work/closed check "sudo gets the whole destination" \
  "*sudo env DESTDIR=$work/closed */cmake --install build/release --prefix /usr/local" install_as_user /usr/local

mv program hidden
check "another error is reported, and not retried with sudo" "*cannot find*" is_refused "$work/other"
mv hidden program

ln -s "$(type -P cmake)" "$(type -P dirname)" "$(type -P realpath)" "$(type -P install)" "$(type -P chown)" stubs
rm stubs/sudo
without_sudo() { PATH=$work/stubs is_refused "$@"; }
check "without sudo, the error names the remedy" "*cannot write to $work/closed/x*choose another PREFIX" \
  without_sudo "$work/closed/x"

[ "$EUID" -ne 0 ] || chown nobody build/release
scripts/install "$work/new/folder" > /dev/null
check "the list of installed files belongs to the owner of the build" "$(stat --format %u build/release)" \
  stat --format %u build/release/install_manifest.txt

[ "$failures" -eq 0 ] || exit 1
