#!/bin/bash
# Sets up conda-forge's toolchain, which builds for glibc 2.28, for build-packages and build-tarball.
# The caller runs in the root of the repository, and defines the function `fail` and the folder $work.
: "${work:?}"

oldest_glibc=2.28
conda=$PWD/build/conda/manylinux
tools=$conda/bin/x86_64-conda-linux-gnu

# Runs a command, and shows its output only if it fails.
quietly() {
  "$@" > "$work/step.log" 2>&1 || { tail -n 60 "$work/step.log" >&2; fail "this command failed: $*"; }
}

install_from_conda() {  # NAME PACKAGE...
  scripts/setup/install-conda-packages "$@"
  [ -f "build/conda/$1/installed" ] ||
    fail "this build needs micromamba and conda-forge. Install micromamba, or install BeachDB from source."
}

install_toolchain() {
  [ "$(uname -m)" = x86_64 ] || fail "this build works only on x86-64. Install BeachDB from source."
  # GCC and fmt have the same versions as in Debian 12, with which BeachDB is tested.
  install_from_conda manylinux gxx_impl_linux-64=12 "sysroot_linux-64=$oldest_glibc" fmt=9.1 isa-l xxhash \
    lz4-c=1.9.4 lz4-c-static=1.9.4 zstd-static liburing patchelf
  scripts/setup/install-packages run
}

# Makes CMake use the toolchain, and link the libraries in $work/lib.
use_toolchain() {
  export CC=$tools-gcc CXX=$tools-g++ CFLAGS='' CXXFLAGS=-DFMT_HEADER_ONLY
  # With `-z now`, a missing symbol fails the loading, so the npm package's install script notices it.
  export LDFLAGS="-L$work/lib -pthread -static-libstdc++ -Wl,--strip-debug,--as-needed,-z,now"
  export CMAKE_GENERATOR=Ninja CMAKE_BUILD_PARALLEL_LEVEL=${BEACHDB_JOBS:-$(nproc)}
}

# Copies shared libraries into $work/lib as libbeachdb-NAME.so. The private names keep the loader from
# substituting another version that the process has loaded. Name a library after those that it needs.
copy_shared_libraries() {  # ENVIRONMENT NAME...
  local name versions copy soname renames=() patchelf=$conda/bin/patchelf
  for name in "${@:2}"; do
    copy=$work/lib/libbeachdb-$name.so
    versions=("$1/lib/lib$name".so.*)  # libNAME.so itself may be a linker script.
    cp "${versions[0]}" "$copy"
    soname=$("$patchelf" --print-soname "$copy")
    "$patchelf" --set-soname "${copy##*/}" "$copy"
    "$patchelf" --remove-rpath "$copy"
    [ ${#renames[@]} -eq 0 ] || "$patchelf" "${renames[@]}" "$copy"
    renames+=(--replace-needed "$soname" "${copy##*/}")
    ln -s "$copy" "$work/lib/lib$name.so"
  done
}

# Copies the licences of packages from micromamba's cache to $work/licenses.
copy_conda_licenses() {  # ENVIRONMENT PACKAGE...
  local name record unpacked
  for name in "${@:2}"; do
    record=("$1/conda-meta/$name"-[0-9]*.json)
    unpacked=$(node -p 'require(process.argv[1]).extracted_package_dir' "${record[0]}")
    [ -d "$unpacked/info/licenses" ] ||
      fail "the licence of $name is no longer in micromamba's cache: remove $1, and try again"
    find "$unpacked/info/licenses" -type f -exec cat {} + > "$work/licenses/$name.txt"
  done
}

# Fills $work/lib, where the linker finds one form of each library of the engine, and $work/licenses.
prepare_engine_libraries() {
  mkdir "$work/lib" "$work/licenses"
  cp "$conda"/lib/lib{lz4,zstd}.a "$work/lib"
  "$tools-ar" rc "$work/lib/libfmt.a"  # The archive is empty, because fmt is used header-only.
  copy_shared_libraries "$conda" isal uring
  copy_conda_licenses "$conda" fmt isa-l liburing lz4-c xxhash zstd
}
