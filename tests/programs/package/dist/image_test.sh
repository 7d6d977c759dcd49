#!/usr/bin/env bash
# Runs the Compose tests with the released image, loaded by `docker load`. Their folder contains no sources, so the image
# cannot be rebuilt by accident.
set -euo pipefail
tests=$(readlink -f "$(dirname "${BASH_SOURCE[0]}")/../../..")

ANEL_IMAGE_FILE=$(ls "$tests"/../build/dist/anel-*-image-"$(dpkg --print-architecture)".tar.gz)
export ANEL_IMAGE_FILE
for name in demo secure; do
    "$tests/compose/${name}_test.sh" "$1"
done
# Docker gives an empty volume to the user of the image, whatever the compose file says.
[ "$(id -u)" -ne 0 ] || ANEL_TEST_USER=1000 "$tests/compose/share_test.sh" "$1"
