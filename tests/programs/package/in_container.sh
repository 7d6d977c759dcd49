#!/bin/bash
# The part of debian_test.sh that runs inside the container as root, from installing the package to purging it.
set -euo pipefail
package=$1
data=/var/lib/anel
unit=/usr/lib/systemd/system/aneld@.service
declare -A processes=()

say() { printf 'package test: %s\n' "$*"; }
fail() { say "FAILED: $*"; tail -n 5 /tmp/node-*.log 2>/dev/null || true; exit 1; }
wait_until() { # "WHAT" COMMAND...: fails with WHAT after a minute.
    local deadline=$((SECONDS + 60)) what=$1
    shift
    until "$@"; do
        [ "$SECONDS" -lt "$deadline" ] || fail "$what"
        sleep 0.1
    done
}

# ---- nodes, as the unit says ---------------------------------------------------------------------------------------

of_unit() { sed -n "s/^$1=//p" "$unit" | sed "s/%i/$2/g"; }

# The environment of an instance, in systemd's order: Environment=, then the files, of which later ones win.
environment_of() {
    of_unit Environment "$1"
    local file
    for file in $(of_unit EnvironmentFile "$1"); do
        # With a minus in front of it a file may be missing.
        if [ "$file" != "${file#-}" ]; then file=${file#-}; [ -e "$file" ] || continue; fi
        grep -v '^#' "$file"
    done
}

# start_node ID [COMMAND...]: as the child of the command, if there is one.
start_node() {
    local id=$1 user words
    shift
    user=$(of_unit User "$id")
    read -ra words <<<"$(of_unit ExecStart "$id")"
    # shellcheck disable=SC2046  # words
    env -i PATH=/usr/bin:/bin $(environment_of "$id") "$@" \
        setpriv --reuid="$user" --regid="$user" --init-groups --no-new-privs --bounding-set=-all "${words[@]}" \
        2>>"/tmp/node-$id.log" &
    processes[$id]=$!
}
healthy() { anel status --healthy >/dev/null 2>&1; }
start_ring() {
    local id
    for id in 0 1 2; do start_node "$id"; done
    wait_until "the ring is not healthy" healthy
}
stop_ring() {
    local id code
    kill "${processes[@]}"
    for id in "${!processes[@]}"; do
        code=0
        wait "${processes[$id]}" || code=$?
        [ "$code" -eq 0 ] || fail "node $id left with $code"
    done
    processes=()
}
send() { anel send "$1" >/dev/null || fail "anel send"; }
doctor() { anel doctor 2>&1 || true; }
messages() { grep -c '^{"sequence":' "$data/output.txt"; }
owner() { stat -c %U:%G "$1"; }
quiet_dpkg() { dpkg "$@" >/tmp/dpkg.log 2>&1 || { cat /tmp/dpkg.log; fail "dpkg $*"; }; }

# ---- its life ---------------------------------------------------------------------------------------------------------

installed() {
    quiet_dpkg -i "$package"
    [ "$(dpkg -L anel | grep ^/usr/bin/ | sort | xargs)" = "/usr/bin/anel /usr/bin/aneld" ] || fail "the package has other programs"
    [ "$(owner $data)" = anel:anel ] || fail "$data belongs to $(owner $data)"
    [ "$(getent passwd anel | cut -d: -f7)" = /usr/sbin/nologin ] || fail "the user may log in: $(getent passwd anel)"
    systemd-analyze verify --man=no "$unit" 2>/tmp/verify.log || true
    [ ! -s /tmp/verify.log ] || { cat /tmp/verify.log; fail "systemd-analyze verify"; }
    start_ring
    send one
    [ "$(messages)" -eq 1 ] || fail "the message is not in the file"
    [ "$(owner $data/output.txt)" = anel:anel ] || fail "output.txt belongs to $(owner $data/output.txt)"
    [ "$(anel read --raw)" = one ] || fail "anel read does not find the folder"
    [[ $(anel read 127.0.0.1:7001..7003 --raw 2>&1 || true) == *"needs a key"* ]] || fail "the feed needs no key"
    ! setpriv --reuid=nobody --regid=nogroup --clear-groups cat $data/output.txt 2>/dev/null || fail "every user can read the log"
    [ "$(anel status | grep -c '^127\.0\.0\.1:')" -eq 3 ] || fail "anel status: $(anel status)"
    [ "$(anel status --page | wc -l)" -eq 3 ] || fail "not every node has a status page"
    ! doctor | grep ^fail || fail "the doctor faults a healthy ring"
    say "installed and running as the unit says"
}

# Root does what the commands say, without naming a folder or a port, and the ring runs again.
mended_by_root() {
    local before
    before=$(messages)
    stop_ring
    sed -i '' $data/output.txt
    [[ $(doctor) =~ fail\ +ledger.*(anel\ repair\ --adopt\ [a-z/]+) ]] || fail "the doctor on a replaced file: $(doctor)"
    ${BASH_REMATCH[1]} >/dev/null || fail "the doctor's advice"
    start_ring

    anel backup $data /tmp/backup >/dev/null || fail "anel backup"
    stop_ring
    mv $data /tmp/old
    anel restore /tmp/backup $data >/dev/null || fail "anel restore"
    [ -z "$(find $data ! -user anel -o -perm /o+r -name 'output*')" ] || fail "after a restore: $(ls -lRa $data)"
    rm -r $data
    cp -r /tmp/backup $data
    anel repair --adopt >/dev/null || fail "anel repair --adopt of a backup"
    start_ring
    [ "$(messages)" -eq "$before" ] || fail "$(messages) messages, not $before"
    stop_ring

    chown -R 0:0 $data/.anel/journal
    [[ $(doctor) =~ fail\ +owner.*run\ ((anel\ repair|chown\ -R\ anel:anel)\ [a-z/]+) ]] || fail "the doctor on files of root: $(doctor)"
    ${BASH_REMATCH[1]} >/dev/null || fail "the doctor's advice"

    local slip
    for slip in PORT=5001 PORT= ANEL_DATA=/tmp/elsewhere ANEL_TOKEN_TIMEOUT_MS=3; do
        echo $slip >>/etc/anel/aneld-2.env
        [[ $(doctor) =~ /etc/anel/aneld-2.env ]] || fail "the doctor on $slip: $(doctor)"
        sed -i '$d' /etc/anel/aneld-2.env
    done

    mkdir /tmp/other
    aneld --data /tmp/other --port 5001 2>/dev/null &
    processes[1]=$!
    wait_until "the other program does not listen" anel status --nodes 127.0.0.1:5001 --healthy >/dev/null
    [[ $(doctor) =~ fail\ +client\ port\ +[a-z0-9.]+:5001 ]] || fail "the doctor on a port that is taken: $(doctor)"
    stop_ring
    start_ring
    say "mended by root, as the doctor says"
}

upgraded() {
    local before=${processes[0]}
    echo "# mine" >>/etc/anel/aneld.env
    quiet_dpkg --force-confold -i "$package"
    grep -q '^# mine$' /etc/anel/aneld.env || fail "an upgrade overwrites settings"
    grep -q 'one at a time' /tmp/dpkg.log || fail "an upgrade does not say what to do"
    kill -0 "$before" || fail "an upgrade stops nodes"
    python3 -c 'import anel
with anel.Client("127.0.0.1:5001..5003") as client: client.send("two", timeout=60)' || fail "the Python client"
    say "upgraded under a running ring"
}

removed_and_purged() {
    stop_ring
    quiet_dpkg -r anel
    [ ! -e /usr/lib/python3/dist-packages/anel ] || fail "a part of the Python client is left"
    [ -f /etc/anel/aneld.env ] || fail "settings are gone before the purge"
    cp "$data/output.txt" /tmp/before
    echo PORT=5004 >/etc/anel/aneld-3.env
    quiet_dpkg -P anel
    grep -q "the ledger stays in $data" /tmp/dpkg.log || fail "a purge does not say where the ledger stays"
    [ ! -e /etc/anel ] || fail "settings are there after the purge"
    [ "$(owner $data/.anel/ledger)" = anel:anel ] || fail "the purge frees the number that owns the ledger"
    cmp /tmp/before "$data/output.txt" || fail "the output has changed"
    [ -f $data/.anel/ledger ] || fail "the ledger is gone"
    say "purged, and the ledger stays"
}

# The operator has removed the user, and somebody else has its number by now.
installed_again() {
    userdel anel
    adduser --quiet --system --group another
    quiet_dpkg -i "$package"
    [ "$(owner $data/.anel/ledger)" = anel:anel ] || fail "the ledger belongs to $(owner $data/.anel/ledger)"
    start_ring
    send three
    stop_ring
    [ "$(messages)" -eq 3 ] || fail "$(messages) messages, not 3"
    setpriv --reuid=anel --regid=anel --init-groups anel verify $data || fail "anel verify"
    say "installed again on the ledger that stayed"
}

# calls_of SET: the system calls of one of systemd's sets, of which some are made of others.
calls_of() {
    local name
    systemd-analyze --no-pager syscall-filter "$1" | sed '1d; s/^ *//; /^#/d; /^$/d' | while read -r name; do
        if [ "$name" != "${name#@}" ]; then calls_of "$name"; else echo "$name"; fi
    done
}

# Each system call of a node that forms a ring, writes, and leaves is one that the unit lets it make.
confined() {
    local strange
    start_node 1
    start_node 2
    # The node, not its tracer, is told to leave; the tracer ends as the node does.
    start_node 0 strace -f -qq -e signal=none -o /tmp/calls
    wait_until "the traced ring is not healthy" healthy
    send four
    pkill -TERM -P "${processes[0]}"
    wait "${processes[0]}" || fail "the traced node left with $?"
    unset 'processes[0]'
    stop_ring
    sed -nE 's/^[0-9]+ +(<\.\.\. )?([a-z_0-9]+)( resumed|\().*/\2/p' /tmp/calls | sort -u >/tmp/made
    [ "$(wc -l </tmp/made)" -gt 30 ] || fail "the trace has next to nothing"
    strange=$(calls_of "$(of_unit SystemCallFilter 0)" | sort -u | comm -13 - /tmp/made | xargs)
    [ -z "$strange" ] || fail "the unit would refuse: $strange"
    say "its $(wc -l </tmp/made) system calls are those of the unit"
}

# ---- as services ---------------------------------------------------------------------------------------------------

main_process() { systemctl show -P MainPID "aneld@$1"; }
has_another_process() { local now; now=$(main_process "$1"); [ "$now" != 0 ] && [ "$now" != "$2" ]; }
is_up() { systemctl is-system-running 2>/dev/null | grep -qE '^(running|degraded)$'; }

# The same unit under a real systemd: its sandbox, its restarts, and the package's own stop.
services() {
    if [ "$(cat /proc/1/comm)" != systemd ]; then
        say "no systemd runs here: services are left out"
        return
    fi
    local before told wanted limit
    told=$(messages)
    wait_until "systemd is not up" is_up
    systemctl --quiet enable --now aneld@0 aneld@1 aneld@2
    wait_until "the services form no ring" healthy
    send five
    [ "$(messages)" -eq $((told + 1)) ] || fail "the message is not in the file"

    before=$(main_process 1)
    for wanted in 'NoNewPrivs:\s1' 'Seccomp:\s2' 'CapBnd:\s0{16}'; do
        grep -qE "^$wanted" "/proc/$before/status" || fail "a service's process has no $wanted"
    done
    for limit in MemoryMax TasksMax; do
        [[ $(systemctl show -P $limit aneld@1) =~ ^[0-9]+$ ]] || fail "a service has no $limit"
    done
    kill -KILL "$before"
    wait_until "a killed node is not started again" has_another_process 1 "$before"
    wait_until "the ring of services is not healthy" healthy

    # A node that says why it ends would say the same at once.
    systemctl stop aneld@2
    cp /etc/anel/aneld-2.env /tmp/aneld-2.env
    echo PORT=nonsense >>/etc/anel/aneld-2.env
    ! systemctl start aneld@2 2>/dev/null || fail "systemctl start succeeds with a wrong setting"
    wait_until "a wrong setting does not end the service" systemctl --quiet is-failed aneld@2
    [ "$(systemctl show -P ExecMainStatus aneld@2)" = 2 ] || fail "it left with $(systemctl show -P ExecMainStatus aneld@2)"
    [ "$(systemctl show -P NRestarts aneld@2)" = 0 ] || fail "a node with a wrong setting was started again"
    grep -q "invalid port 'nonsense' (from environment): must be" <(journalctl --quiet -p err -u aneld@2) ||
        fail "the journal does not say what is wrong"
    cp /tmp/aneld-2.env /etc/anel/aneld-2.env
    systemctl start aneld@2
    wait_until "the repaired service does not join" healthy

    before=$(main_process 0)
    quiet_dpkg -i "$package"
    [ "$(main_process 0)" = "$before" ] || fail "an upgrade restarts nodes"
    quiet_dpkg -r anel
    [ -z "$(pgrep -x aneld)" ] || fail "nodes run on without the package"
    grep -q 'left the ring' <(journalctl --quiet -u aneld@0) || fail "the package does not let nodes leave the ring"
    ! journalctl --quiet | grep -E 'anel.*code=(dumped|killed), status=[0-9]+/(ABRT|SEGV|BUS|ILL|FPE|SYS)' || fail "a service crashed"
    quiet_dpkg -i "$package"
    say "the same as services: started again where that helps, and told to leave"
}

# Without a ledger nothing stays.
purged_unused() {
    anel reset --yes $data >/dev/null
    quiet_dpkg -P anel
    [ ! -e $data ] || fail "an empty $data is left"
}

installed
mended_by_root
upgraded
removed_and_purged
installed_again
confined
services
purged_unused
