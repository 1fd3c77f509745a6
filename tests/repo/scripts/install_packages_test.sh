#!/bin/bash
# Tests scripts/setup/install-packages with stubs. dpkg-query reports the packages that the test chooses,
# and apt-get and sudo only record their calls. The test runs from any directory, and needs neither
# the network nor root.
set -euo pipefail
script=$(cd "$(dirname "$0")/../../.." && pwd)/scripts/setup/install-packages
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/bin" "$work/bin-sudo"

cat > "$work/packages.txt" << 'END'
# a comment
[run]
alpha
beta-dev   # with a remark

[test]
gamma

[programs]
epsilon unless sed
zeta unless zeta-program
END

stub() {  # PATH BODY
  printf '#!/bin/bash\n%s\n' "$2" > "$1"
  chmod +x "$1"
}
stub "$work/bin/dpkg-query" 'cat "$WORK/installed"'
stub "$work/bin/apt-get" 'echo "apt-get $DEBIAN_FRONTEND $*" >> "$WORK/calls"; [ "${2-}" != "$APT_FAILS_AT" ]'
stub "$work/bin/id" 'echo "$USER_ID"'
stub "$work/bin-sudo/sudo" 'echo sudo >> "$WORK/calls"; exec "$@"'
# Put only the stubs and the basic tools on the PATH, so that the real sudo cannot be found.
for tool in bash env awk sed grep comm sort dirname cat; do
  ln -s "$(command -v "$tool")" "$work/bin/$tool"
done

failures=0
check() {  # DESCRIPTION EXPECTED FOUND
  if [ "$2" != "$3" ]; then
    printf 'FAILED: %s\n  expected: %s\n  found:    %s\n' "$1" "$2" "$3"
    failures=$((failures + 1))
  else
    echo "ok: $1"
  fi
}
run() {  # USER_ID APT_FAILS_AT PATH ARGUMENT...; sets $status, $output and $calls
  : > "$work/calls"
  status=0
  output=$(env -i WORK="$work" USER_ID="$1" APT_FAILS_AT="$2" PATH="$3" \
    BEACHDB_PACKAGES_FILE="$work/packages.txt" "$script" "${@:4}" 2>&1) || status=$?
  calls=$(tr '\n' ';' < "$work/calls")
}
installed() { printf 'ii  %s\n' "$@" > "$work/installed"; }
apt="apt-get noninteractive -q"

installed alpha beta-dev:amd64 gamma
run 0 none "$work/bin" test
check "nothing missing: succeeds" 0 "$status"
check "nothing missing: says nothing" "" "$output"
check "nothing missing: calls nothing, not even apt" "" "$calls"

installed alpha
run 0 none "$work/bin" run
check "one missing, as root: succeeds" 0 "$status"
check "one missing, as root: installs that one" \
  "$apt update;$apt install --yes --no-install-recommends beta-dev;" "$calls"
run 0 none "$work/bin" test
check "a section includes those above it" \
  "$apt update;$apt install --yes --no-install-recommends beta-dev gamma;" "$calls"
run 0 none "$work/bin" --only alpha delta
check "--only installs the named packages that are missing" \
  "$apt update;$apt install --yes --no-install-recommends delta;" "$calls"
run 0 none "$work/bin" --list test
check "--list names the missing ones" "beta-dev gamma" "${output//$'\n'/ }"
check "--list changes nothing" "" "$calls"
run 0 none "$work/bin" --list programs
check "a package is skipped if its program is on the PATH" "beta-dev gamma zeta" "${output//$'\n'/ }"

run 1000 none "$work/bin-sudo:$work/bin" run
check "not root: asks sudo" \
  "sudo;$apt update;sudo;$apt install --yes --no-install-recommends beta-dev;" "$calls"
run 1000 none "$work/bin" run
check "neither root nor sudo: fails" 1 "$status"
check "neither root nor sudo: says what to type" \
  "  apt-get install --no-install-recommends beta-dev" "${output##*$'\n'}"
check "neither root nor sudo: calls nothing" "" "$calls"

run 0 update "$work/bin" run
check "a failed index update is survived" 0 "$status"
run 0 install "$work/bin" run
check "a failed installation fails" 1 "$status"

# A package that was removed but still has its configuration files counts as missing.
printf 'ii  alpha\nrc  beta-dev\n' > "$work/installed"
run 0 none "$work/bin" --list run
check "a removed package is missing" "beta-dev" "$output"
run 0 none "$work/bin" nonsense
check "an unknown section is a usage error" 2 "$status"

[ "$failures" -eq 0 ] || exit 1
