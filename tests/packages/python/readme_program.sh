#!/bin/bash
# Prints the Python examples in the package's README and in its guide as one program.
set -euo pipefail
awk '$0 == "```python" { block = 1; next }
  /^```/ { block = 0 }
  block' "$(dirname "$0")"/../../../{bindings/python/README.md,docs/guides/python.md}
