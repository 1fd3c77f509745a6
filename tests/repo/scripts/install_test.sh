#!/bin/bash
# Checks that scripts/install uses sudo only for a destination that the user cannot write to.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

mkdir scripts stubs
cp "$root/scripts/install" scripts
for program in cmake sudo; do
  printf '#!/bin/bash\necho %s "$@"\n' "$program" > "stubs/$program"
  chmod +x "stubs/$program"
done
PATH=$work/stubs:$PATH
# Not even root can create a folder below a file.
touch file

check "a new folder of the user needs no sudo" "cmake --install build/release --prefix $work/new/folder" \
  scripts/install "$work/new/folder"
check "a staged installation needs neither sudo nor ldconfig" "cmake --install build/release --prefix /usr/local" \
  env "DESTDIR=$work/stage" scripts/install /usr/local
check "sudo gets the whole destination" "*sudo env DESTDIR=$work/file */cmake --install build/release --prefix /usr/local" \
  env "DESTDIR=$work/file" scripts/install /usr/local
check "the list of installed files belongs to the user" "$EUID" stat --format %u build/release/install_manifest.txt
ln -s "$(type -P mkdir)" "$(type -P dirname)" "$(type -P realpath)" stubs
rm stubs/sudo
check "without sudo, the error names the remedy" "*cannot write to $work/file/x*choose another PREFIX" \
  bash -c "! PATH=$work/stubs scripts/install $work/file/x 2>&1"

[ "$failures" -eq 0 ] || exit 1
