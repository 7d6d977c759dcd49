#!/usr/bin/env bash
# clang-tidy finds nothing in what has changed since the commit ANEL_BASE; without that, in the last commit and after it.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../../.."
base=$(git rev-parse --quiet --verify "${ANEL_BASE:-HEAD~}^{commit}" 2>/dev/null) ||
    { echo "skipped: there is no earlier commit to compare with"; exit 77; }
[ -n "${ANEL_BASE:-}" ] || [ "$(git diff --name-only "$base" -- common ring client | wc -l)" -le 40 ] ||
    { echo "skipped: the change is too large for a test; run ./dev lint"; exit 77; }
exec ./dev lint "$base"
