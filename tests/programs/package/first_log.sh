#!/usr/bin/env bash
# Installs the package in a running container, and follows docs/start/first-log.md there as an unprivileged user.
#
#   first_log.sh CONTAINER PACKAGE
set -euo pipefail

docker exec "$1" dpkg -i "$2" >/dev/null
# shellcheck disable=SC2016  # the container's shell expands it
timeout --foreground 240 /usr/bin/python3 "$(dirname "${BASH_SOURCE[0]}")/../../docs/tutorial.py" first-log.md \
    docker exec -i -u nobody "$1" bash -c 'cd "$(mktemp -d)" && exec bash'
