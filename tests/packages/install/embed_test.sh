#!/bin/bash
# Runs the commands of docs/guides/embedding.md line by line, and builds its CMake project.
# `make install` is replaced by a stub, because the test installs the build under test itself.
# shellcheck source=tests/packages/install/installed_tree.sh
. "$(dirname "$0")/installed_tree.sh"

cat > "$work/bin/make" << 'END'
#!/bin/bash
[ "${1-}" = install ] || { echo "expected 'make install', found 'make $*'" >&2; exit 1; }
touch "$PLAYED"
END
chmod +x "$work/bin/make"
export PLAYED=$work/played
install_into_prefix

# Prints the contents of the guide's code blocks in the language $1.
blocks() {
  awk -v fence="\`\`\`$1" '$0 == fence { block = 1; next }
    /^```/ { block = 0 }
    block' "$root/docs/guides/embedding.md"
}
mkdir "$work/tree"
cp -r "$root/examples" "$work/tree/examples"

blocks sh > "$work/commands"
while IFS= read -r command; do
  [ -n "${command%%#*}" ] || continue
  if (cd "$work/tree" && bash -euo pipefail -c "$command") > "$work/said" 2>&1; then
    echo "ok: $command"
  else
    printf 'FAILED: %s\n' "$command"
    sed 's/^/  /' "$work/said"
    failures=$((failures + 1))
  fi
done < "$work/commands"
check "make install was among them" yes "$([ -e "$PLAYED" ] && echo yes)"
check "there were several commands" yes "$([ "$(wc -l < "$work/commands")" -ge 5 ] && echo yes)"

mkdir "$work/project"
{ printf 'cmake_minimum_required(VERSION 3.25)\nproject(readme)\n'
  blocks cmake; } > "$work/project/CMakeLists.txt"
cp "$root"/examples/basic.* "$work/project"
cmake -S "$work/project" -B "$work/project/build" > "$work/said" 2>&1 || cat "$work/said"
cmake --build "$work/project/build" > "$work/said" 2>&1 || cat "$work/said"
check "the CMake project builds and runs" "conch: spiral conch = spiral" \
  "$(run_empty "$work/project/build/shells" | xargs)"

[ "$failures" -eq 0 ] || exit 1
