#!/usr/bin/env bash
# in_memory.sh COMMAND...: runs it with its temporary files in /dev/shm.
#
# It is for tests that keep their own account of what a disk would have. They make and remove thousands of files, and a real
# disk would only make them, and all tests beside them, wait.
set -euo pipefail
[ "$(df --output=avail /dev/shm | tail -n 1)" -ge 500000 ] || exec "$@"  # a container has only 64 MiB there by default
TMPDIR=$(mktemp -d /dev/shm/anel-test-XXXXXX)
chmod 755 "$TMPDIR"  # some tests become another user
export TMPDIR
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$TMPDIR"' EXIT
"$@" &
wait $!
