#!/bin/bash
# Runs the unit tests of the inspector's page, which need no browser.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
cd "$here/../../../web/tests"
exec "$here/run-node-tests" unit/*.test.ts
