#!/bin/bash
# Runs the tests of the JavaScript harness: node_test.sh HOLDFAST
set -euo pipefail
HOLDFAST_BIN=$(realpath "$1") exec node tests/harness/harness_test.mjs
