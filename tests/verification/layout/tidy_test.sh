#!/usr/bin/env bash
# clang-tidy finds nothing in what has changed since the commit ANEL_BASE; without that, in the last commit and after it.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../../.."
skip() { echo "skipped: $*"; exit 77; }
[ -e .git ] || skip "there is no earlier commit to compare with"
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0=$PWD  # root, in another user's clone
base=$(git rev-parse --quiet --verify "${ANEL_BASE:-HEAD~}^{commit}" || git rev-parse --quiet --verify HEAD~) ||
    skip "there is no earlier commit to compare with"
[ "$(git diff --name-only "$base" -- common ring client | wc -l)" -le 40 ] ||
    skip "the change is too large for a test; run ./dev lint"
exec ./dev lint "$base"
