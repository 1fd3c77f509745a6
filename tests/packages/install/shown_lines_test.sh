#!/bin/bash
# Checks that the code samples in the public headers and the README compile outside the source tree,
# with common warnings treated as errors. It also compiles tests/packages/install/calls.cc.
#
# In a header, a sample is comment text that is indented by three spaces, and is not an item of a
# list or its continuation. In the README, it is a cpp block. Each sample becomes the body of a
# function whose parameters supply the variables that it uses.
# shellcheck source=tests/packages/install/installed_tree.sh
. "$(dirname "$0")/installed_tree.sh"
cp -r "$root/include" "$work/include"
cd "$work"

# Prints each sample in the given files as a function. #line makes errors point to the original file
# and line.
functions() {  # PARAMETERS LAST_STATEMENT FILE...
  awk -v head="$1" -v tail="$2" '
    function end() { if (open) print "}\n#line 1 \"made by shown_lines_test.sh\"\n" tail "\n}"; open = 0 }
    function show(code) {
      if (!open) printf "%s%d%s {\n{\n#line %d \"%s\"\n", "Shown", ++pieces, head, FNR, FILENAME
      open = 1
      print code
    }
    FNR == 1 { end(); block = 0 }
    FILENAME ~ /\.md$/ { if (/^```/) { end(); block = /^```cpp/ } else if (block) show($0); next }
    /^ *\/\/   - / { end(); item = 1; next }
    item && /^ *\/\/     / { next }
    { item = 0 }
    /^ *\/\/   / { sub(/^ *\/\/   /, ""); show($0); next }
    { end() }
    END { end() }' "${@:3}"
}
mapfile -t headers < <(cd "$root" && find include/beachdb -name '*.h' ! -name c.h | sort)

{
  cat << 'END'
#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <string_view>
#include <beachdb/backup.h>
#include <beachdb/client.h>
#include <beachdb/db.h>
#include <beachdb/key.h>
using namespace beachdb;
using Records = std::map<std::string, std::string>;
using Use = void (*)(std::string_view key, std::string_view value);
#define SHOWN [[maybe_unused]] Db& db, [[maybe_unused]] Iterator& it, [[maybe_unused]] Use use, \
  [[maybe_unused]] const Snapshot& snapshot, [[maybe_unused]] const Records& sorted, \
  [[maybe_unused]] Client& client, [[maybe_unused]] Keyspace& users, [[maybe_unused]] Keyspace& archive
END
  (cd "$root" && functions "(SHOWN)" "return OkStatus();" README.md "${headers[@]}") |
    sed 's/^Shown/Status Shown/'
} > shown.cc
{
  printf '#include <stdio.h>\n#include <beachdb/c.h>\n'
  (cd "$root" && functions "(beachdb_iterator_t* it)" "(void)it;" include/beachdb/c.h) |
    sed 's/^Shown\([0-9]*\)\(.*\) {$/void Shown\1\2;\nvoid Shown\1\2 {/'
} > shown.c

compiles() {  # DESCRIPTION COMMAND...
  local said
  said=$("${@:2}" 2>&1 || echo "error: the compiler exited with $?")
  check "$1" "" "$(grep -m 5 -E 'error|warning' <<< "$said")"
}
warnings=(-I include -Wall -Wextra -Werror -fsyntax-only)
check "there is something shown" yes \
  "$([ "$(grep -c '^Status Shown' shown.cc)" -ge 8 ] && [ "$(grep -c '^void Shown.*{' shown.c)" -ge 2 ] && echo yes)"
compiles "the lines of c.h compile" cc -std=c99 -pedantic "${warnings[@]}" shown.c
# Compile both as one file, because parsing the headers takes most of the time.
printf '#include "%s"\n' "$root/tests/packages/install/calls.cc" >> shown.cc
compiles "the lines of README and the C++ headers compile, and calls as strangers write them" \
  c++ -std=c++20 -pedantic "${warnings[@]}" shown.cc

[ "$failures" -eq 0 ] || exit 1
