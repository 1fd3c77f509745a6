#!/bin/bash
# Installs the Python package as users do, each time into a new virtual environment, and tests it.
# Each way compiles the engine with full optimisation, and downloads the build tools.
#
#   tests/packages/python/install_from_source.sh [WAY...]    the ways are checkout, git and wheel; default: all
#
# The way "git" installs the last commit. The way "wheel" leaves its wheel in build/wheels.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
[ $# -gt 0 ] || set -- checkout git wheel

for way in "$@"; do
  echo "installing the Python package: $way"
  python3 -m venv "$way"
  pip=("$way/bin/pip" --quiet --disable-pip-version-check --no-cache-dir)
  case $way in
    checkout) "${pip[@]}" install "$root" ;;
    git) "${pip[@]}" install "git+file://$root@$(git -C "$root" rev-parse HEAD)" ;;
    wheel)
      "${pip[@]}" wheel --wheel-dir wheels "$root"
      "${pip[@]}" install --no-index wheels/beachdb-*.whl
      install -D -m 644 -t "$root/build/wheels" wheels/beachdb-*.whl
      ;;
    *) echo "install_from_source.sh: $way is unknown: use checkout, git or wheel" >&2; exit 2 ;;
  esac
  BEACHDB_PYTHON_STEPS=${BEACHDB_PYTHON_STEPS:-100000} "$root/tests/packages/python/use_package.sh" "$work/$way/bin/python"
done
echo "PROOF python-package installations=$#"
