# shellcheck shell=dash
# A recorded workload in which the whole file system is synced before each message, as another program might do. Each
# message needs a new block of the journal.
set -e
trap '[ $? = 0 ] || tail /tmp/*.log' EXIT
export ANEL_SEGMENT_BYTES=1MiB ANEL_OUTPUT_BYTES=1MiB ANEL_RETENTION_BYTES=0

mkdir data
aneld --port 5000 2>/tmp/node.log &
wait_until $! grep -qs 'epoch [0-9]*: nodes' /tmp/node.log
mkfifo /tmp/lines /tmp/acks
anel send --nodes 127.0.0.1:5000 --sequences --timeout "$TIMEOUT" - </tmp/lines >/tmp/acks &
exec 3>/tmp/lines 4</tmp/acks
for _ in $(seq "$MESSAGES"); do
    sync
    seq -s . 1000 2000 >&3
    read -r sequence <&4
    mark acked "$sequence"
done
