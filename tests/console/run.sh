#!/bin/bash
# Runs a script of package.json under Bazel: run.sh SCRIPT [HOLDFAST]
set -euo pipefail

# Bazel knows nothing of the installed packages, so follow its link back to the source tree.
modules=$(dirname "$(realpath tests/console/package.json)")/node_modules
[[ -d $modules ]] || { echo "$modules is missing: run tools/setup" >&2; exit 1; }
if (($# > 1)); then export HOLDFAST_BIN=$PWD/$2; fi

# Node would follow Bazel's links, so work on copies.
cp -rL --parents console docs/openapi.json tests/console tests/harness/*.mjs "$TEST_TMPDIR"
cd "$TEST_TMPDIR/tests/console"
ln -s "$modules" node_modules
HOME=$TEST_TMPDIR exec npm run --silent --no-update-notifier "$1"
