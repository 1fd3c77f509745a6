#!/bin/bash
# Checks that the programs and packages have the version in VERSION.txt, and that the programs name
# their commit.
# shellcheck source=tests/packages/install/installed_tree.sh
. "$(dirname "$0")/installed_tree.sh"
install_into_prefix
version=$(cat "$root/VERSION.txt")

# Prints the commit that a build of the sources in the folder $1 would report.
commit_of() {
  cmake -D "SOURCE=$1" -D VERSION=1.2.3 -D "OUT=$work/commit.cc" -P "$1/cmake/WriteCommit.cmake"
  sed -n 's/.*"1.2.3 (commit \(.*\))".*/\1/p' "$work/commit.cc"
}
project=$work/project
in_project() { git -C "$project" -c user.name=Test -c user.email=test@example.org -c commit.gpgsign=false "$@"; }
mkdir -p "$project"/{cmake,vendored/cmake} "$work/archive"
cp "$root/.gitattributes" "$project"
# In an archive of BeachDB, git has already replaced the placeholder.
sed -E 's/^set\(commit "[0-9a-f]+"\)/set(commit "$Format:%h$")/' "$root/cmake/WriteCommit.cmake" |
  tee "$project/vendored/cmake/WriteCommit.cmake" > "$project/cmake/WriteCommit.cmake"
in_project init --quiet
in_project add .
in_project commit --quiet --message first
in_project tag --annotate --message release v1
in_project archive HEAD | tar -x -C "$work/archive"
check "a checkout reports its commit, even if it has a tag" "$(in_project rev-parse --short=8 HEAD)" "$(commit_of "$project")"
in_project worktree add --quiet --detach "$work/second"
check "a second work tree reports its commit" "$(in_project rev-parse --short=8 HEAD)" "$(commit_of "$work/second")"
check "an archive reports its commit" "$(in_project rev-parse --short HEAD)" "$(commit_of "$work/archive")"
check "a copy inside another repository reports no commit" unknown "$(commit_of "$project/vendored")"
echo >> "$project/.gitattributes"
check "a changed checkout says so" "$(in_project rev-parse --short=8 HEAD)-dirty" "$(commit_of "$project")"

commit=$(sed -n 's/.*(commit \(.*\))".*/\1/p' "$build/commit.cc")
for program in "$prefix"/bin/*; do
  name=${program##*/}
  check "$name prints the version and the commit" "$name $version (commit $commit)" "$("$program" --version)"
done
check "the shared library has the version" "libbeachdb.so.$version" "$(readlink "$libdir/libbeachdb.so.0.1")"
check "npm has the version" "$version $version" \
  "$(cd "$root/bindings/node" && node -p '`${require("./package.json").version} ${require("./package-lock.json").version}`')"
check "the chart has the version" "$version $version" \
  "$(sed -nE 's/^(version|appVersion): //p' "$root/packaging/chart/Chart.yaml" | xargs)"
check "the changelog starts with the version" "$version" \
  "$(grep -m 1 -oP '^## \K[0-9.]+' "$root/CHANGELOG.md")"

[ "$failures" -eq 0 ] || exit 1
