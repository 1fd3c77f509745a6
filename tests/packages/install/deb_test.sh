#!/bin/bash
# Checks that each Debian package contains exactly the expected files. Nothing is installed.
# shellcheck source=tests/packages/install/installed_tree.sh
. "$(dirname "$0")/installed_tree.sh"
export DPKG_DEB_COMPRESSOR_LEVEL=0
"$root/scripts/release/build-deb" "$build" "$work/out" > "$work/said" 2>&1 || { cat "$work/said"; exit 1; }
version=$(cached CMAKE_PROJECT_VERSION)
library=libbeachdb0.1
package() {
  local architecture=all
  [ "$1" = beachdb-doc ] || architecture=$(dpkg --print-architecture)
  echo "$work/out/$1_$version-1_$architecture.deb"
}

# Prints the sorted files of a package, without directories and with the multi-arch folder removed.
files() {
  dpkg-deb --contents "$(package "$1")" | awk '$1 !~ /^d/ { print $6 }' |
    sed -E 's,^\./,,; s,^usr/lib/[a-z0-9_]+-linux-gnu/,usr/lib/,' | sort | xargs
}
documents() { for name in changelog.Debian.gz changelog.gz copyright; do echo "usr/share/doc/$1/$name"; done; }
expected() { printf '%s\n' "$@" | sort | xargs; }

# shellcheck disable=SC2046
check "$library: files" \
  "$(expected "usr/lib/libbeachdb.so.0.1" "usr/lib/libbeachdb.so.$version" $(documents "$library"))" \
  "$(files "$library")"
headers=$(cd "$root/include" && find beachdb -name '*.h')
# shellcheck disable=SC2046,SC2086
check "libbeachdb-dev: files" \
  "$(expected usr/lib/libbeachdb.a usr/lib/libbeachdb.so usr/lib/libbeachdb-client.a usr/lib/pkgconfig/beachdb-client.pc \
    usr/lib/cmake/beachdb/beachdb{Config,ConfigVersion,Targets,Targets-$(cached CMAKE_BUILD_TYPE | tr '[:upper:]' '[:lower:]')}.cmake \
    usr/lib/pkgconfig/beachdb.pc usr/lib/pkgconfig/beachdb-static.pc \
    $(printf 'usr/include/%s\n' $headers) $(documents libbeachdb-dev) \
    $(cd "$root" && find examples -type f ! -path examples/README.md -printf 'usr/share/doc/libbeachdb-dev/%p\n'))" \
  "$(files libbeachdb-dev)"
# shellcheck disable=SC2046
check "beachdb-tools: files" \
  "$(expected usr/bin/{beach,{wal,manifest,raft}_dump} usr/share/man/man1/{beach,{wal,manifest,raft}_dump}.1.gz \
    usr/share/{bash-completion/completions/beach,zsh/vendor-completions/_beach,fish/vendor_completions.d/beach.fish} \
    $(documents beachdb-tools))" \
  "$(files beachdb-tools)"
# shellcheck disable=SC2046
check "beachdb-sst-dump: files" \
  "$(expected usr/bin/sst_dump usr/share/man/man1/sst_dump.1.gz $(documents beachdb-sst-dump))" \
  "$(files beachdb-sst-dump)"
# shellcheck disable=SC2046
check "beachdb-server: files" \
  "$(expected usr/bin/beachd usr/share/man/man1/beachd.1.gz etc/beachdb/beachd.toml \
    usr/share/beachdb/monitoring/beachdb-{alerts.yml,dashboard.json} \
    lib/systemd/system/beachd.service $(documents beachdb-server))" \
  "$(files beachdb-server)"
manual=usr/share/doc/beachdb/manual
check "beachdb-doc: files beside the manual" "$(documents beachdb-doc | sort | xargs)" \
  "$(files beachdb-doc | tr ' ' '\n' | grep -v "^$manual/" | xargs)"
dpkg-deb --extract "$(package beachdb-doc)" "$work/doc"
check "beachdb-doc: the manual is complete" "" \
  "$(python3 "$root/tests/repo/docs/check_site.py" "$work/doc/$manual" 2>&1)"
check "beachdb-doc: the copyright file names the generator's assets" yes \
  "$(grep -q Zensical "$work/doc/usr/share/doc/beachdb-doc/copyright" && echo yes)"
check "the server takes its options" 'dir = "/var/lib/beachdb/data"' \
  "$("$BEACHDB_BIN_DIR/beachd" --config "$root/packaging/beachd.toml" --check-config | sed -n 1p)"
echo "a secret of sufficient length" > "$work/peer-secret"
chmod 600 "$work/peer-secret"
sed -E "/^# cluster = /,\$ s/^# ([a-z-]+ = )/\1/; s,/etc/beachdb/,$work/," "$root/packaging/beachd.toml" > "$work/node.toml"
check "the server takes the commented cluster options" "advertise-host cluster cluster-peers peer-secret-file" \
  "$("$BEACHDB_BIN_DIR/beachd" --config "$work/node.toml" --check-config |
    sed -nE '/^(appendonly|save-for) /d; s/^([a-z-]+) = "(auto|db1\..*|.*peer-secret)"$/\1/p' | sort | xargs)"
check "the service runs only programs that every system with the package has" "/bin/sh /usr/bin/beachd" \
  "$(sed -n 's/^Exec[A-Za-z]*=\([^ ]*\).*/\1/p' "$root/packaging/beachd.service" | sort -u | xargs)"

field() { dpkg-deb --field "$(package "$1")" "$2"; }
check "the development package needs exactly its library" \
  "$library (= $version-1)" "$(field libbeachdb-dev Depends | cut -d , -f 1)"
check "of the packages only sst_dump's own keeps rocksdb-tools away" "beachdb-sst-dump: rocksdb-tools" \
  "$(for name in "$library" libbeachdb-dev beachdb-tools beachdb-sst-dump; do
    conflicts=$(field "$name" Conflicts)
    [ -z "$conflicts" ] || echo "$name: $conflicts"
  done)"
check "whoever installs the programs gets it, too, but for those who have the other one" \
  "beachdb-sst-dump | rocksdb-tools, ca-certificates" "$(field beachdb-tools Recommends)"
check "the library needs the libraries that it is linked to" yes \
  "$(field "$library" Depends | grep -q 'liblz4-1' && echo yes)"
for file in beachdb beachdb-static; do
  check "$file.pc says /usr" "prefix=/usr" \
    "$(dpkg-deb --fsys-tarfile "$(package libbeachdb-dev)" |
      tar -xO --wildcards "*/$file.pc" | head -n 1)"
done
check "nothing is of the user who built it" "root/root" \
  "$(dpkg-deb --contents "$(package beachdb-tools)" | awk '{ print $2 }' | sort -u)"
check "a manual page knows its program" yes \
  "$(dpkg-deb --fsys-tarfile "$(package beachdb-tools)" | tar -xO ./usr/share/man/man1/beach.1.gz |
    gunzip | grep '^beach .- read, write and inspect a BeachDB database' > /dev/null && echo yes)"

[ "$failures" -eq 0 ] || exit 1
