# shellcheck shell=dash
# Restarts everything after a power cut without any repair, as a user would. judge.py reads the reports. MARKS lists the
# markers that were written before the cut.
export ANEL_NODES=127.0.0.1:5000

was_marked() { case " $MARKS " in *" $1 "*) ;; *) return 1 ;; esac; }
stop() { kill "$2" 2>/dev/null; wait "$2"; report "$1" $? "/tmp/$1.log"; }
has_read() { grep -q "$1 ends" /tmp/reader.out; }
has_read_log() { has_read log || ! kill -0 "$reader" 2>/dev/null; }

# First what the disk has by itself: the senders would send a lost message again.
if was_marked acked || was_marked resumed; then run found anel read --json; fi
! was_marked reader || run readers anel reader list --json
! was_marked signed || run head cat heads/checkpoint
if was_marked backup; then
    run adopt anel repair --adopt backup
    run backup anel read backup --json
    run verify_backup anel verify backup
fi

aneld --port 5000 2>/tmp/node.log &
node=$!
wait_until $node grep -q 'epoch [0-9]*: nodes' /tmp/node.log || { stop node $node; exit; }
run keys anel key list --json
! grep -q '"app"' /tmp/output || export ANEL_KEY=app.key

printf '\norders ends\n' >>orders
printf '\nlog ends\n' >>logs/app.log
run orders cat orders
for file in logs/*; do run "$file" cat "$file"; done
anel watch --reader billing --json >/tmp/reader.out 2>/tmp/reader.log &
reader=$!
anel send --id log --follow logs/app.log --grace-period "$TIMEOUT" >/tmp/follower.log 2>&1 &
follower=$!
run resume anel send --id orders --resume --file orders --timeout "$TIMEOUT" && wait_until $reader has_read orders
wait_until $follower has_read_log
stop follower $follower
stop reader $reader
report read 0 /tmp/reader.out

! was_marked signing_key || run sign anel sign --signing-key signing.key --heads heads --until-end
stop node $node
if was_marked signing_key; then
    run verify anel verify --heads heads --public-key signing.key.pub
else
    run verify anel verify
fi
