#!/bin/sh
# The service `rounds` of the Compose demo: prints the status page's link, where to send, and then each round.
#
#   rounds.sh FEED...
#
# It reads the feeds without a key. So it prints a token or a message only while anybody on the network could read the ring.
ledger=/ring/shared_data/.anel
started=$(date -u +%FT%TZ)

show() {
    until [ -d $ledger/clients ]; do
        if anel watch "$@" --position >/dev/null 2>&1; then
            echo "Status page: http://127.0.0.1:$PAGE_PORT/?token=$(cat $ledger/search.token)"
            echo "Connect ZeroMQ REQ sockets to 127.0.0.1:$REQ_PORT, and PUSH sockets to 127.0.0.1:$PUSH_PORT"
            anel watch "$@" --since "$started" 2>/dev/null # ends if the ledger is replaced
            started=now
        fi
        sleep 0.5
    done
    echo "This ring has keys, so its messages and the link to its status page are not shown here"
    sleep infinity
}

trap 'exit 0' TERM INT
show "$@" &
wait
