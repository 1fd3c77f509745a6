#!/bin/bash
# Tests the inspector in Chromium against beachd and beach inspect. It prefers Chromium's headless
# shell, which is several times faster than the full browser. CHROMIUM names another program. ONLY
# is a regular expression that selects groups of tests, such as "cluster".
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

if ! CHROMIUM=$(command -v "${CHROMIUM:-chromium-headless-shell}" || command -v "${CHROMIUM:-chromium}"); then
  echo "skipped: Chromium is missing: run scripts/setup/install-packages test-all"
  exit 0
fi
BEACHDB_BIN_DIR=$(realpath "${BEACHDB_BIN_DIR:-$here/../../../bin}")
export CHROMIUM BEACHDB_BIN_DIR
exec "$here/run-node-tests" e2e/main.ts
