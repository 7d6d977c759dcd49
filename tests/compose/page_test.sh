#!/usr/bin/env bash
# A browser opens the link that the demo prints, and the page moves to the second node when the first is killed.
#
#   page_test.sh BIN_DIR    the programs of BIN_DIR put into the image
set -euo pipefail

[ $# -eq 1 ] || { echo "usage: page_test.sh BIN_DIR" >&2; exit 2; }
command -v chromium >/dev/null || { echo "skipped: chromium is not installed"; exit 77; }
# shellcheck source=common.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/common.sh"

# The page expects the second node on the next port.
ANEL_HOST_HTTP_PORT=$(/usr/bin/python3 -c 'from tests.support.ports import free_port_ranges; print(*free_port_ranges(1, 2))')
ANEL_HOST_HTTP_PORT_2=$((ANEL_HOST_HTTP_PORT + 1))
build_image "$1"
up
wait_until "$healthy_within" "the terminal shows no link" has_said rounds "Status page: "
link=$(terminal rounds | sed -n 's/^Status page: //p' | tail -n 1)
/usr/bin/python3 "$here/page_check.py" "$link" "$(containers cluster_sync_1)" || fail "the page"
down
say "the link works, and the page fails over"
