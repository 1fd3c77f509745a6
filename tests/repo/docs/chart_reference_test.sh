#!/bin/bash
# Fails if docs/reference/chart.md is out of date, or rewrites it with BEACHDB_UPDATE_REFERENCE=1.
# Then checks on a copy that the generator notices each kind of mistake.
set -euo pipefail
cd "$(dirname "$0")/../../.."
generator=scripts/check/check-chart-reference
values=packaging/chart/values.yaml
schema=packaging/chart/values.schema.json
page=docs/reference/chart.md
"$generator"

unset BEACHDB_UPDATE_REFERENCE
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Expects the message $3 after the sed script $2 has changed a copy of the file $1.
expect_refusal() {
  local output
  cp --parents "$generator" "$values" "$schema" "$page" "$work"
  sed -i "$2" "$work/$1"
  if output=$("$work/$generator" 2>&1) || [[ $output != *"$3"* ]]; then
    echo "FAILED: expected '$3' after '$2' in $1, but got: $output"
    exit 1
  fi
}

expect_refusal "$values" 's/^replicas: .*/\n&/' "replicas has no description"
expect_refusal "$values" '/^  tag: /d' "image.tag has no description"
expect_refusal "$values" '$a # A shell.\nconch: 1' "conch is missing from $schema"
expect_refusal "$values" 's/^image:/# The image.\n&/' "no row for image"
expect_refusal "$values" 's/^tolerations: .*/tolerations:\n  - key: conch/' "write a comment, or"
expect_refusal "$schema" 's/"replicas": {/&"description": "Nodes.", /' "replicas has a default"
expect_refusal "$page" '/End of generated text/d' "needs these lines"
expect_refusal "$values" 's/^replicas: .*/replicas: 7/' "is out of date"

BEACHDB_UPDATE_REFERENCE=1 "$work/$generator"
"$work/$generator"
grep -qF '| `replicas` | `7` |' "$work/$page" || { echo "FAILED: the update lacks the new default"; exit 1; }
