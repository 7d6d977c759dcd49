# shellcheck shell=dash
# The recorded workload: two nodes, three senders, a named reader, the signer and a backup, all on one disk. A marker is
# written after each acknowledgement. The senders' source files are never synced by the program that writes them.
set -e -o pipefail
trap '[ $? = 0 ] || tail /tmp/*.log' EXIT
export ANEL_NODES=127.0.0.1:5000..5001

start_node() { aneld --id "$1" --port "500$1" 2>>"/tmp/node$1.log" & }
padding=$(seq -s . 100 190)
lines() { seq "$2" "$3" | sed "s/.*/$1 & $padding/"; }
last_sequence() { sed -n '$s/^{"sequence":\([0-9]*\).*/\1/p' /tmp/history; }
field() { sed "s/.*\"$1\":\([0-9]*\).*/\1/"; }
exists() { [ -e "$1" ]; }

# One message at a time, so that there are many rounds.
send_slowly() {
    lines plain "$1" "$2" | while read -r line; do echo "$line" && usleep 30000; done |
        anel send --id plain --sequences --timeout "$TIMEOUT" - |
        while read -r sequence; do [ "$sequence" = stored ] || [ "$sequence" = unknown ] || mark acked "$sequence"; done
}

send_orders() {
    lines orders "$1" "$2" >>orders
    sequence=$(anel send --id orders --resume --file orders --json --timeout "$TIMEOUT" | field last_sequence)
    mark resumed "$sequence"
}

read_on() {
    anel read --reader billing --json >>/tmp/history 2>>/tmp/reader.log || exit 1
    mark read "$(last_sequence)"
    grep -q "\"log $1 " /tmp/history
}

# The field `life` of a segment's header is 0 unless its file was another segment before (docs/internals/disk-format.md).
has_recycled_segment() {
    for segment in data/.anel/journal/[0-9]*; do
        case $(od -A n -t x8 -j $((4096 + 208)) -N 8 "$segment" 2>/dev/null) in *[1-9a-f]*) return 0 ;; esac
    done
    return 1
}

step() {
    send_slowly $(($1 * 8 + 1)) $(($1 * 8 + 8)) &
    plain=$!
    lines log $(($1 * 50 + 1)) $(($1 * 50 + 50)) >>logs/app.log
    send_orders $(($1 * 50 + 1)) $(($1 * 50 + 50))
    wait $plain
    wait_until "$follower" read_on $(($1 * 50 + 50))
    mark followed "$(last_sequence)"
    sequence=$(anel sign --signing-key signing.key --heads heads --until-end --json | field last_sequence)
    mark signed "$sequence"
    ! has_recycled_segment || { mark recycled 0 && recycled=yes; }
    ! exists data/output.*.zst || { mark archived 0 && archived=yes; }
    [ "$1" = 0 ] || exists data/output.000001.* || { mark pruned 0 && pruned=yes; }
    mark step "$1"
    echo "step $1 is done"
}

mkdir data logs
touch orders logs/app.log
sync
mark begin 0

start_node 0
first=$!
start_node 1
second=$!
wait_until $first anel status --healthy >/dev/null 2>&1
anel sign --new-key example.com/cuts --signing-key signing.key >/dev/null
mark signing_key 0
anel read --reader billing --count 0 2>>/tmp/reader.log
mark reader 0
anel send --id log --follow logs/app.log --grace-period "$TIMEOUT" 2>>/tmp/follower.log >&2 &
follower=$!

step 0
step 1
mv logs/app.log logs/app.log.1 && touch logs/app.log
kill -9 $first
wait $first || [ $? = 137 ]
start_node 0
first=$!
step 2
steps=3
until [ "$recycled$archived$pruned" = yesyesyes ] || [ $steps = 40 ]; do
    step $steps
    steps=$((steps + 1))
done
anel backup data backup | grep 'the copy is complete'
mark backup "$(last_sequence)"
step $steps

kill $follower
wait $follower
anel key new app --ids orders,log --out app.key
mark key 0
export ANEL_KEY=app.key
send_orders $((steps * 50 + 51)) $((steps * 50 + 60))
read_on 1
kill -0 $first  # the ring would have hidden a crash
kill -0 $second
report history 0 /tmp/history
