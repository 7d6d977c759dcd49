# shellcheck shell=dash
# Runs one machine of a ring on NATS until the power fails, with the server's and the node's data on the guest's disk. It
# reads ADDRESS (its own address), CONFIGURATION (for the server), LEDGER (for the node) and ACKED (the last acked
# sequence).
export ANEL_LEDGER="$LEDGER" ANEL_ADVERTISE="$ADDRESS" ANEL_RETENTION_BYTES=0 ANEL_SILENCE_MS=0 ANEL_ALLOW_ANONYMOUS=on
trap 'tail /tmp/*.log' EXIT
set -e

has_ring() { grep -q 'epoch [0-9]*: nodes' /tmp/node.log; }
has_all() { anel read --sequence "$ACKED" >/dev/null 2>&1; }

ip address add "$ADDRESS/24" dev eth0
ip link set eth0 up
[ -d data ] || { mkdir data && sync; }
echo "$CONFIGURATION" >/tmp/nats.conf
nats-server -c /tmp/nats.conf 2>/tmp/server.log &
wait_until $! grep -qs 'Server is ready' /tmp/server.log
# Code 15 only says that the servers took more than a minute. A service would be started again, too.
until aneld --id 0 --port 5000; do [ $? = 15 ] || exit; done 2>/tmp/node.log &
node=$!
wait_until $node has_ring
if [ "$ACKED" != 0 ]; then
    wait_until $node has_all
    run found anel read --json || true
    run verify anel verify || true
fi
echo serving
wait $node
