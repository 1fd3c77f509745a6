#!/bin/bash
# Builds a wheel of the Python package, installs it outside the checkout, and tests it there. To save
# time, the wheel is not optimised and links the library of the build under test, with its
# sanitizers. `make check WHAT=python-package` tests the complete build from source.
# shellcheck source=tests/packages/install/installed_tree.sh
. "$(dirname "$0")/../install/installed_tree.sh"

tools=$root/build/python-tools/bin/python
if [ ! -x "$tools" ]; then
  echo "skipped: the build tools are missing: run scripts/setup/install-python-tools"
  exit 0
fi
pip=("$tools" -m pip --quiet --disable-pip-version-check)

for component in runtime dev; do
  cmake --install "$build" --prefix "$prefix" --component "$component" > "$work/install.log"
done
"${pip[@]}" wheel --no-build-isolation --no-index --wheel-dir "$work/wheels" "$root" \
  --config-settings cmake.build-type=None --config-settings "cmake.define.BEACHDB_PREFIX=$prefix"
rm -r "$prefix"

"$tools" -m venv --without-pip "$work/venv"
"${pip[@]}" --python "$work/venv/bin/python" install --no-index "$work"/wheels/beachdb-*.whl

environment=()
if [[ $sanitizers == *address* ]]; then
  # The sanitizer intercepts C++ exceptions only if libstdc++ is loaded at the start. With
  # PYTHONMALLOC, it also detects invalid accesses to Python objects.
  environment=("LD_PRELOAD=$asan_runtime $("$CXX" -print-file-name=libstdc++.so)"
    ASAN_OPTIONS=detect_leaks=0:quarantine_size_mb=32:malloc_context_size=0 PYTHONMALLOC=malloc)
fi
BEACHDB_PYTHON_STEPS=2000 "$root/tests/packages/python/use_package.sh" env "${environment[@]}" "$work/venv/bin/python"
