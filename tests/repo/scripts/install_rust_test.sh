#!/bin/bash
# Tests scripts/setup/install-rust with stubs for cargo, apt-get and dpkg-query, which record their calls.
set -euo pipefail
script=$(cd "$(dirname "$0")/../../.." && pwd)/scripts/setup/install-rust
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/bin"

stub() {  # NAME; the body is read from standard input
  { echo '#!/bin/bash'; cat; } > "$work/bin/$1"
  chmod +x "$work/bin/$1"
}
stub id <<< 'echo 0'
stub dpkg-query <<< 'echo "ii  protobuf-compiler"'
stub apt-get << 'END'
[ "$2" = install ] || exit 0
echo "install ${*:5}" >> "$HOME/calls"
[ "$5" != cargo-web ] || echo 1.96.0 > "$HOME/version"
END
stub cargo << 'END'
case "$*" in
  --version) [ -s "$HOME/version" ] && echo "cargo $(cat "$HOME/version") (abc 2025-01-01)" ;;
  "fetch --frozen") [ -e "$HOME/fetched" ] ;;
  "fetch --locked") echo fetch >> "$HOME/calls"; : > "$HOME/fetched" ;;
  *) exit 1 ;;
esac
END
# Put only the stubs and the basic tools on the PATH, so that no real installer can be found.
for tool in bash env awk sed grep comm sort dirname cat cut mktemp rm; do
  ln -s "$(command -v "$tool")" "$work/bin/$tool"
done

failures=0
check() {  # DESCRIPTION EXPECTED CODENAME CARGO_VERSION ARGUMENT...
  echo "VERSION_CODENAME=$3" > "$work/os-release"
  printf %s "$4" > "$work/version"
  : > "$work/calls"
  local status=0 found
  env -i HOME="$work" PATH="$work/bin" BEACHDB_OS_RELEASE="$work/os-release" "$script" "${@:5}" \
    &> /dev/null || status=$?
  found="$status:$(tr '\n' ';' < "$work/calls")"
  if [ "$2" = "$found" ]; then
    echo "ok: $1"
  else
    printf 'FAILED: %s\n  expected: %s\n  found:    %s\n' "$1" "$2" "$found"
    failures=$((failures + 1))
  fi
}
check "the first run fetches the crates" "0:fetch;" bookworm 1.85.0
check "a later run does nothing" "0:" bookworm 1.100.0
check "Debian 12 without cargo gets cargo-web" "0:install cargo-web;" bookworm ""
check "an old cargo is replaced" "0:install cargo-web;" bookworm 1.65.0
check "a cargo that stays too old is an error" "1:install cargo;" trixie 1.84.1
check "check adds the linters" "0:install rust-clippy rustfmt;" trixie 1.85.0 check
check "an unknown argument is a usage error" "2:" trixie 1.85.0 nonsense

[ "$failures" -eq 0 ] || exit 1
