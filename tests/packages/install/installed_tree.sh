#!/bin/bash
# Provides the setup that the tests in this folder source. It creates a temporary directory into
# which they can install the build in $BEACHDB_BUILD_DIR, and wraps the compilers and interpreters
# to match that build's sanitizers.
#
#   $work                       the temporary directory, which is removed at exit
#   $prefix                     the installation prefix, where pkg-config, CMake and the loader look
#   check NAME EXPECTED FOUND   compares two values and counts a failure if they differ
set -euo pipefail
# shellcheck disable=SC2034  # used by the scripts that source this file
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
build=${BEACHDB_BUILD_DIR:?names the build to install}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
prefix=$work/prefix

failures=0
check() {
  if [ "$2" != "$3" ]; then
    printf 'FAILED: %s\n  expected: %s\n  found:    %s\n' "$1" "$2" "$3"
    failures=$((failures + 1))
  else
    echo "ok: $1"
  fi
}

cached() { sed -n "s/^$1:[A-Z]*=//p" "$build/CMakeCache.txt"; }
sanitizers=$(cached BEACHDB_SANITIZE)

# A program that links a sanitized library must be sanitized too, and an interpreter must preload
# the sanitizer's runtime.
mkdir "$work/bin"
wrap() {  # NAME COMMAND...
  printf '#!/bin/bash\nexec %s "$@"\n' "${*:2}" > "$work/bin/$1"
  chmod +x "$work/bin/$1"
}
CC=$(cached CMAKE_C_COMPILER)
CXX=$(cached CMAKE_CXX_COMPILER)
asan_runtime=${sanitizers:+$("$CXX" -print-file-name="libclang_rt.asan-$(uname -m).so")}
wrap cc "$CC" ${sanitizers:+-fsanitize=$sanitizers}
wrap c++ "$CXX" ${sanitizers:+-fsanitize=$sanitizers}
for name in python3 node; do
  interpreter=$(command -v "$name") || continue
  wrap "$name" env ${sanitizers:+LD_PRELOAD=$asan_runtime} \
    ${sanitizers:+ASAN_OPTIONS=detect_leaks=0:quarantine_size_mb=32} "$interpreter"
done
export NODE_PATH=$root/build/node/node_modules
export CC=$work/bin/cc CXX=$work/bin/c++ PATH=$work/bin:$PATH
export CMAKE_GENERATOR=Ninja

install_into_prefix() {
  cmake --install "$build" --prefix "$prefix" > "$work/install.log"
  libdir=$prefix/$(cached CMAKE_INSTALL_LIBDIR)
  export PKG_CONFIG_PATH=$libdir/pkgconfig CMAKE_PREFIX_PATH=$prefix LD_LIBRARY_PATH=$libdir
}

# Runs a command in a new, empty directory.
run_empty() {
  rm -rf "$work/run"
  mkdir "$work/run"
  (cd "$work/run" && "$@")
}
