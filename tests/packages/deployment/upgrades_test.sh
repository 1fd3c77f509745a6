#!/bin/bash
# Upgrades the chart in a real control plane of Kubernetes. README.md describes the test.
set -euo pipefail
cd "$(dirname "$0")/../../.."
PYTHONPATH=tests/support exec python3 -B tests/packages/deployment/upgrades.py
