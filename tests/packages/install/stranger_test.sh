#!/bin/bash
# Builds external projects against the installed library in every supported way: with CMake and
# pkg-config, static and shared, from C++ and C. No installed file may refer to the source tree. A
# project that uses add_subdirectory must get only the library.
# shellcheck source=tests/packages/install/installed_tree.sh
. "$(dirname "$0")/installed_tree.sh"
install_into_prefix
in_cpp="conch: spiral conch = spiral"
in_c="conch: spiral conch = spiral cockle = ribbed"

configure() {  # PROJECT
  if ! cmake -S "$root/tests/packages/install/$1" -B "$work/$1" -D EXAMPLES="$root/examples" \
    -D CMAKE_BUILD_TYPE=Debug > "$work/$1.log" 2>&1 ||
    ! cmake --build "$work/$1" >> "$work/$1.log" 2>&1; then
    cat "$work/$1.log"
    exit 1
  fi
}
configure stranger
for how in beachdb shared; do
  check "find_package, beachdb::$how, C++" "$in_cpp" "$(run_empty "$work/stranger/cc_$how" | xargs)"
  check "find_package, beachdb::$how, C" "$in_c" "$(run_empty "$work/stranger/c_$how" | xargs)"
done
configure stranger_in_c
for how in beachdb shared; do
  check "find_package in a project without C++, beachdb::$how" "$in_c" \
    "$(run_empty "$work/stranger_in_c/c_$how" | xargs)"
done

# The output of pkg-config is unquoted on purpose, so that it is split into separate flags.
# shellcheck disable=SC2046
c++ -std=c++20 -c "$root/examples/basic.cc" $(pkg-config --cflags beachdb) -o "$work/cpp.o"
# shellcheck disable=SC2046
cc -std=c99 -pedantic -Wall -Werror -c "$root/examples/basic.c" $(pkg-config --cflags beachdb) -o "$work/c.o"
for package in beachdb beachdb-static; do
  # shellcheck disable=SC2046
  c++ "$work/cpp.o" $(pkg-config --libs "$package") -o "$work/cpp"
  # shellcheck disable=SC2046
  cc "$work/c.o" $(pkg-config --libs "$package") -o "$work/c"
  check "pkg-config, $package, C++" "$in_cpp" "$(run_empty "$work/cpp" | xargs)"
  check "pkg-config, $package, C" "$in_c" "$(run_empty "$work/c" | xargs)"
  links=$(readelf -d "$work/c" | grep -c 'NEEDED.*libbeachdb' || true)
  check "pkg-config, $package: links to the shared library" \
    "$([ "$package" = beachdb ] && echo 1 || echo 0)" "$links"
done

# Only configure this project. Its list of targets shows what it would build.
cmake -S "$root/tests/packages/install/stranger_that_embeds" -B "$work/embeds" -D TREE="$root" > "$work/embeds.log" 2>&1 ||
  { cat "$work/embeds.log"; exit 1; }
ninja -C "$work/embeds" -t targets all > "$work/targets"
check "add_subdirectory: the library, linked to the program" yes \
  "$(grep -q '^beachdb/libbeachdb_engine.a:' "$work/targets" && grep -q '^basic:' "$work/targets" && echo yes)"
check "add_subdirectory: no programs, no simulator, no tests" "" \
  "$(grep -oE '^[^:]*(_sim|_tools|_test|/bin/)[^:]*' "$work/targets" | head -n 3 | xargs)"
check "add_subdirectory: none of the packages that programs need" "" \
  "$(grep -oE '^BEACHDB_(cli11|edit|json|rocksdb)[^=]*' "$work/embeds/CMakeCache.txt" | xargs)"
check "add_subdirectory: the build type is left alone" "CMAKE_BUILD_TYPE:STRING=" \
  "$(grep '^CMAKE_BUILD_TYPE:' "$work/embeds/CMakeCache.txt")"

check "versions agree" "$(cached CMAKE_PROJECT_VERSION)" "$(pkg-config --modversion beachdb)"
check "the programs run" "beach $(cached CMAKE_PROJECT_VERSION)" "$("$prefix/bin/beach" --version | cut -d ' ' -f 1,2)"
check "no program for developers is installed" "" \
  "$(find "$prefix/bin" -name crash -o -name bench -o -name '*_test')"
check "nothing leads back to the sources or the build" "" \
  "$(grep -rlF -e "$root" "$prefix/include" "$libdir/pkgconfig" "$libdir/cmake" || true)"

[ "$failures" -eq 0 ] || exit 1
