#!/bin/bash
# Builds the manual's site strictly, checks its HTML, and searches it in Chromium.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

"$root/scripts/build-site" site
check "no link is dead, and no resource is on another host" "" python3 "$root/tests/repo/docs/check_site.py" site
[ "$failures" -eq 0 ] || exit 1

export NODE_PATH=$root/build/web-tools/node_modules
if ! browser=$(command -v "${CHROMIUM:-chromium-headless-shell}" || command -v "${CHROMIUM:-chromium}") ||
  [ ! -d "$NODE_PATH/playwright-core" ]; then
  echo "skipped: the search needs Chromium and Playwright: run make test-tools"
  exit 0
fi
check "the search works from a file, and ranks the user manual first" "" \
  node "$root/tests/repo/docs/site_search.cjs" "$browser" site

[ "$failures" -eq 0 ] || exit 1
