#!/bin/sh
# The service `setup` of the Compose demo. It runs as root before the others, chooses their user and the place of the
# ledger, and undoes accidents with output.txt.
set -eu
# shellcheck source=advice.sh
. /opt/demo/advice.sh

# The ring never runs as the host's root. With a rootless engine, uid 0 is only the user who runs that engine.
is_rootless() { grep -Eq '^ *0 +[1-9][0-9]* +1$' /proc/self/uid_map; }
without_root() { if is_rootless; then cat; else grep -v '^0:'; fi; }

# Data stays its owner's. The engine creates a missing folder as root, so that one goes to whoever owns the clone.
owner_of() { stat -c %u:%g "$@" 2>/dev/null || true; }
owner=$({
    owner_of /shared_data/.anel /ring/ledger/.anel /shared_data
    [ -z "${ANEL_UID:-}" ] || echo "$ANEL_UID:${ANEL_GID:-$ANEL_UID}"
    owner_of /clone/Dockerfile
    echo 1000:1000
} | without_root | sed -n 1p)
take_from_root() { find "$@" -user 0 -exec chown -h "$owner" {} +; }

# The other services run as the owner of this folder, and keep their scratch files in it.
mkdir -p /demo/owner
rm -rf /demo/owner/said.*
chown -hR "$owner" /demo/owner

can_hold_ledger() { anel doctor --file-system /shared_data && take_from_root /shared_data -maxdepth 0; } >/dev/null 2>&1
case $(owner_of /shared_data/.anel) in 0:*) take_from_root /shared_data || true ;; esac # root has run ./dev up here
if [ -n "$(ls -A /shared_data/.anel 2>/dev/null)" ] || can_hold_ledger; then
    ln -sfn /shared_data /ring/shared_data
else
    mkdir -p /ring/ledger
    chown "$owner" /ring/ledger
    ln -sfn ledger /ring/shared_data
    echo "shared_data cannot hold a ledger here, so the ledger is on this project's volume 'ring', which 'down -v' removes;" \
        "shared_data gets a live copy of output.txt"
fi

# As the nodes do (see the script aneld). The mirror and the exporter may start first, and copy the permissions that they find.
[ -e /ring/shared_data/.anel/ledger ] || [ -z "${ANEL_ALLOW_ANONYMOUS:-}" ] || touch /ring/shared_data/output.txt 2>/dev/null || true

# If the repair is refused, the nodes decide whether they can start, but add no advice of their own.
take_from_root /ring/shared_data/output.txt 2>/dev/null || true
if ! report=$(anel repair --auto "$(readlink -f /ring/shared_data)" 2>&1); then
    advise "$report"
elif [ -n "$report" ]; then
    echo "$report"
    echo "Only the ring may change output.txt. To start over: $run anel reset --yes /ring/shared_data"
fi
