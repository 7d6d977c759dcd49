#!/usr/bin/env bash
# Tests log collection from containers: the sidecars in compose/share/sidecars.yml, and the recipes for `docker logs`.
#
#   sidecars_test.sh BIN_DIR    the programs of BIN_DIR put into the image
#
# Exit code 77: no Docker engine answers and we may not start one. Takes down whatever it started, and only that.
set -euo pipefail

[ $# -eq 1 ] || { echo "usage: sidecars_test.sh BIN_DIR" >&2; exit 2; }
# shellcheck source=common.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/common.sh"

numbers_of() { "$programs/anel" read "$ANEL_SHARED_DATA" --raw 2>/dev/null | sed -n "s/^$1 line //p"; }
has_lines() { [ "$(numbers_of "$1" | wc -l)" -ge "$2" ]; }
have_looked() { inside shop_sidecar ls /state/shop.state /state/billing.state >/dev/null 2>&1; }
has_rotated_twice() { docker exec "$shop" test -f /logs/app.log.$((rotated + 2)); }

programs=$1
files+=(-f "$stage/compose/share/sidecars.yml")
build_image "$programs"
export ANEL_LOG_LINES=10
up cluster_sync_1 cluster_sync_2 shop_sidecar billing_sidecar
wait_until "$healthy_within" "the sidecars do not start" have_looked
up shop billing
wait_until "$healthy_within" "no line of the shop arrives" has_lines shop 1

shop=$(containers shop) sidecar=$(containers shop_sidecar)
docker kill "$sidecar" "$(containers cluster_sync_1)" >/dev/null
rotated=$(docker exec "$shop" ls /logs | grep -c 'log\.' || true)
wait_until "$healthy_within" "the shop does not rotate its log" has_rotated_twice
docker start "$sidecar" >/dev/null
for name in shop billing; do
    wait_until "$healthy_within" "lines of $name are missing" has_lines $name $(((rotated + 3) * ANEL_LOG_LINES))
    numbers_of $name >"$stage/numbers"
    cmp "$stage/numbers" <(seq "$(wc -l <"$stage/numbers")") || fail "the lines of $name: $(xargs <"$stage/numbers")"
done
if docker logs "$sidecar" 2>&1 | grep 'possible loss'; then fail "the sidecar suspects a loss"; fi
down
say "sidecars: each line once, while a sidecar and a node were killed and the logs were rotated"

ANEL_BIN=$programs /usr/bin/python3 "$root/tests/docs/recipes_test.py" --verbose Docker || fail "the recipes for docker logs"
say "passed"
