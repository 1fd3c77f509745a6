#!/bin/bash
# Checks that the shared library exports exactly the public API, including every C function that was
# ever released under this soname. Also checks that the soname has not changed.
# shellcheck source=tests/packages/install/installed_tree.sh
. "$(dirname "$0")/installed_tree.sh"
library=$build/libbeachdb.so

nm -D --defined-only "$library" > "$work/symbols"
exported=$(cut -d ' ' -f 3- "$work/symbols" | c++filt | sort -u)
functions=$(sed 's,//.*,,' "$root/include/beachdb/c.h" | grep -oE '\bbeachdb_[a-z0-9_]+\(' |
  tr -d '(' | sort -u)
check "c.h has functions" yes "$([ "$(wc -l <<< "$functions")" -gt 80 ] && echo yes)"
check "every function of c.h is exported" "" \
  "$(comm -23 <(echo "$functions") <(grep '^beachdb_' <<< "$exported") | xargs)"
check "every exported C name is a function of c.h" "" \
  "$(comm -13 <(echo "$functions") <(grep '^beachdb_' <<< "$exported") | xargs)"

# Extract the classes and functions that the headers declare. This relies on clang-format, which
# starts namespace-level declarations in the first column.
cat "$root"/include/beachdb/*.h > "$work/headers"
classes=$(sed -nE 's/^(class|struct) (\[\[nodiscard\]\] )?([A-Za-z]+)( : [A-Za-z]+)? \{.*/\3/p' "$work/headers")
free=$(grep -E '^[][A-Za-z]' "$work/headers" | grep -v '^inline' | grep -oE '^[^=(]* [A-Z][A-Za-z]*\(' |
  sed -E 's/.* ([A-Za-z]+)\(/\1/')
check "the headers have classes and functions" "BulkLoad CreateBackup Db EventKindName" \
  "$(printf '%s\n' "$classes" "$free" | grep -xE 'BulkLoad|CreateBackup|Db|EventKindName' | sort | xargs)"
# Ignore the symbols that the sanitizers add to every library.
check "nothing else is exported but what the headers declare" "" \
  "$(grep -vE "^(beachdb_|beachdb::(($(xargs <<< "$free" | tr ' ' '|'))(\[abi:cxx11\])?\(|($(xargs <<< "$classes" | tr ' ' '|'))::)|__(asan|odr_asan|ubsan)|_(init|fini)$)" \
    <<< "$exported" || true)"
for function in $free; do
  check "beachdb::$function is exported" yes \
    "$(grep -qE "^beachdb::$function(\[abi:cxx11\])?\(" <<< "$exported" && echo yes)"
done
nm --quiet --defined-only "$build/libbeachdb.a" > "$work/static_symbols"
check "every method that the static library has is exported" "" \
  "$(awk '$2 == "T" { print $3 }' "$work/static_symbols" | sort -u |
    grep -vxFf <(cut -d ' ' -f 3 "$work/symbols") | c++filt |
    grep -E "^beachdb::($(xargs <<< "$classes" | tr ' ' '|'))::" || true)"
check "every released C function is still there" "" \
  "$(grep -vxFf <(cut -d ' ' -f 3 "$work/symbols") "$root/tests/packages/install/released_symbols.txt" 2>&1)"
# The threads of an open database keep running during exit(3), which destroys static objects.
check "the library has no static object with a destructor (see base/exit_safe.h)" "" \
  "$(nm --quiet --print-file-name --undefined-only "$build/libbeachdb.a" | grep -w __cxa_atexit || true)"

check "the soname is that of all releases" "libbeachdb.so.0.1" \
  "$(readelf -d "$library" | sed -n 's/.*soname: \[\(.*\)\]/\1/p')"
check "the examples in other languages load that soname" \
  "$(grep -c . <<< "$(ls "$root"/examples/*.py "$root"/examples/node/*.cjs)")" \
  "$(grep -lF "\"libbeachdb.so.0.1\"" "$root"/examples/*.py "$root"/examples/node/*.cjs | wc -l)"
if [ "$(uname -m)" = x86_64 ] && "$(cached CMAKE_CXX_COMPILER)" --version | grep -q 'Free Software Foundation'; then
  check "the loader learns which processors it runs on" yes \
    "$(readelf -n "$library" | grep -q 'x86 ISA needed:.*x86-64-v2' && echo yes)"
fi

[ "$failures" -eq 0 ] || exit 1
