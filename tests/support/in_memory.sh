#!/usr/bin/env bash
# in_memory.sh COMMAND...: runs a command with its temporary files in /dev/shm.
#
# Use it for tests that simulate the disk's state themselves. They create and delete thousands of files, so a real disk
# would only slow them down, along with any tests that run in parallel.
set -euo pipefail
[ "$(df --output=avail /dev/shm | tail -n 1)" -ge 500000 ] || exec "$@"  # a container has only 64 MiB there by default
TMPDIR=$(mktemp -d /dev/shm/anel-test-XXXXXX)
chmod 755 "$TMPDIR"  # some tests become another user
export TMPDIR
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$TMPDIR"' EXIT
"$@" &
wait $!
