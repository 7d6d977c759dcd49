#!/bin/sh
# fill.sh restore|refill: fills a node's volume from the backup. It never removes a message.
#   restore  begins a new ledger that continues the backup
#   refill   makes the volume one more replica of the ledger that the backup is of
set -eu

# After a power cut only the journal may have them, and in a damaged ledger only the text.
if [ ! -e /shared_data/.unfinished ] &&
    [ -n "$(anel read -n 1 /shared_data 2>/dev/null; find /shared_data -maxdepth 1 -name 'output*' -size +0)" ]; then
    echo "this volume has messages, so it stays as it is; delete its claim to get an empty one" >&2
    exit 1
fi
[ -e /shared_data/.unfinished ] || anel reset --yes /shared_data  # an interrupted job is simply run again
if [ "$1" = refill ]; then exec anel restore --replica /backups/anel /shared_data; fi

if [ "$ANEL_NODES_EXPECTED" = 1 ]; then
    anel restore /backups/anel /shared_data
else
    anel migrate /backups/anel /shared_data
    # A migration closes the backup, so it cannot be updated.
    mv /backups/anel "/backups/restored-$(date +%Y%m%d-%H%M%S)"
fi
anel backup --update /shared_data /backups/anel
