#!/bin/bash
# The part of systemd_test.sh that runs inside the container, as root and with systemd as PID 1.
set -euo pipefail
trap 'echo "FAILED in line $LINENO: $BASH_COMMAND"; journalctl -q -n 15' ERR
data=/var/lib/anel
nodes=(aneld@0 aneld@1 aneld@2)
cd /root

fails() { ! "$@"; }
eventually() { timeout 60 bash -c "until $1; do sleep 0.1; done"; }
start() { systemctl reset-failed; systemctl restart "${nodes[@]}"; eventually 'anel status --healthy >/dev/null'; }
# By default, systemd refuses more than five starts in 10 s.
back_up() { systemctl reset-failed anel-backup 2>/dev/null || true; systemctl start anel-backup; }
as() { runuser -u "$1" -- "${@:2}"; }
http_status() { python3 -c 'import http.client as h, sys
c = h.HTTPConnection("127.0.0.1:5080"); c.request("GET", sys.argv[1]); print(c.getresponse().status)' "$1"; }

echo "a new installation is closed to other users"
[[ $(dpkg -i /test/anel.deb) == *"systemctl enable --now"* ]]
start
anel send one
[[ $(anel settings) == *"every 1d"*zstd* ]]
fails as nobody cat $data/output.txt
[[ $(anel read 127.0.0.1:7001 2>&1 || true) == *"needs a key"* ]]
[ "$(http_status /picture) $(http_status /metrics)" = "401 200" ]
useradd -G anel alice
[ "$(as alice anel read $data --raw)" = one ]
as alice anel status --healthy >/dev/null
[[ $(as nobody anel send forged 2>&1 || true) == *"only users who may read"* ]]

echo "the operator's mode survives"
chmod 755 $data
fails as nobody cat $data/output.txt
chmod 644 $data/output.txt
dpkg -i /test/anel.deb >/dev/null
start
as nobody cat $data/output.txt >/dev/null
chmod o= $data $data/output.txt

echo "a start that fails says so"
echo PORT=5001 >>/etc/anel/aneld-2.env
fails systemctl restart aneld@2
eventually 'journalctl -q -p err -u aneld@2 | grep "aneld: .*5001"'
sed -i '$d' /etc/anel/aneld-2.env
echo ANEL_PROT=1 >>/etc/anel/aneld-2.env
start
eventually 'journalctl -q -p warning..warning -u aneld@2 | grep ANEL_PROT'
sed -i '$d' /etc/anel/aneld-2.env
eventually 'journalctl -q -p info..info -o cat -u aneld@0 | grep "^node 0: anel "'

echo "the timer makes no backup until it has a target, and none without the target's disk"
systemctl enable --now anel-backup.timer
back_up
[ ! -e $data/.anel/last-backup ]
mkdir -p /srv/backup /mnt/backup
mount --bind /srv/backup /mnt/backup
sed -i 's/^#BACKUP_TARGET/BACKUP_TARGET/' /etc/anel/backup.env
back_up
anel send two
back_up
[ "$(anel read /mnt/backup/anel --raw | xargs)" = "one two" ]
[ "$(stat -c %U /mnt/backup/anel $data/.anel/last-backup | xargs)" = "root anel" ]
eventually 'anel status | grep "^last backup: "'
echo "the weekly check heals the backup, and a failure stays in the status until a check is clean"
a_week_passes() { echo $(($(date +%s) - 8 * 86400)) >/mnt/backup/anel/.last-check; }
sed -i s/one/uno/ /mnt/backup/anel/output.txt
a_week_passes
back_up
anel verify --quiet /mnt/backup/anel
anel rotate
eventually "[ -e $data/output.000001.txt.zst -a ! -e $data/output.000001.txt ]"
truncate -s 20 $data/output.000001.txt.zst
a_week_passes
fails back_up
eventually "journalctl -u anel-backup | grep 'anel repair $data --from BACKUP'"
eventually 'anel status | grep "the full check has failed"'
fails back_up
anel repair $data --from /mnt/backup/anel
back_up
eventually '! anel status | grep "the full check has failed"'
echo "an upload follows each backup, and its failure shows"
echo RESTIC_REPOSITORY=/nowhere >/etc/anel/offsite.env
systemctl enable anel-offsite
back_up
eventually 'anel status | grep "^last upload: never"'
systemctl disable anel-offsite
systemctl disable --now anel-backup.timer
umount /mnt/backup
fails back_up
[ -z "$(ls -A /mnt/backup)" ]

echo "the gateway takes a new token without a restart, and cannot read the log"
post() { python3 -c 'import http.client as h, sys
c = h.HTTPConnection("127.0.0.1:8090"); c.request("POST", "/message", "posted", {"Authorization": "Bearer " + sys.argv[1]})
print(c.getresponse().status)' "$1"; }
systemctl start anel-gateway
[ "$(post none) $(as nobody bash -c "$(declare -f post); post none")" = "200 403" ]
systemctl stop anel-gateway
(umask 027 && echo "first 0123456789abcdef" >/etc/anel-gateway/tokens)
echo "GATEWAY_OPTIONS=--bind * --tokens /etc/anel-gateway/tokens" >>/etc/anel/gateway.env
systemctl start anel-gateway
[ "$(post 0123456789abcdef) $(post fedcba9876543210)" = "200 401" ]
echo "second fedcba9876543210" >>/etc/anel-gateway/tokens
[ "$(post fedcba9876543210)" = 200 ]
fails as anel-gateway cat $data/output.txt
[[ $(as anel-gateway anel read 127.0.0.1:7001 2>&1 || true) == *"only users who may read"* ]]
systemctl stop anel-gateway
fails systemctl is-failed anel-gateway

echo "with its socket unit, the gateway refuses nothing during restarts"
systemctl start anel-gateway.socket anel-gateway
(for _ in 1 2 3; do systemctl restart anel-gateway; done) &
while kill -0 $! 2>/dev/null; do [ "$(post fedcba9876543210)" = 200 ]; done
wait $!
systemctl stop anel-gateway.socket anel-gateway

echo "a forwarder that is stopped delivers its batch again"
echo 'trap "exit 0" TERM; [ -e begun ] || { touch begun; sleep 600 & wait; }; cat >>rows' >sink.sh
sed -n '/^anel key new sink/,/^systemctl/p' /source/docs/guides/forwarding.md | sh -e
eventually '[ -e /var/lib/anel-forward-sink/begun ]'
systemctl restart anel-forward@sink
eventually 'anel read --json --exec cat | cmp -s - /var/lib/anel-forward-sink/rows'
systemctl disable --now anel-forward@sink

echo "the relay's unit sends the rows of a SQLite file"
install -d -o nobody /srv/shop
sed -n '/^anel key new orders/,/^systemctl/p' /source/docs/guides/outbox.md | sed 's,postgresql:///shop,/srv/shop/shop.db,; s/ --now//' | sh -e
mkdir /etc/systemd/system/anel-relay@orders.service.d
printf '[Service]\nUser=nobody\nReadWritePaths=/srv/shop\n' >/etc/systemd/system/anel-relay@orders.service.d/override.conf
systemctl daemon-reload
systemctl start anel-relay@orders
eventually 'journalctl -qu anel-relay@orders | grep -q created'
as nobody python3 -c 'import sqlite3
sqlite3.connect("/srv/shop/shop.db", isolation_level=None).execute("INSERT INTO outbox (body) VALUES (?)", ["order 17"])'
eventually '[ "$(anel read -c --client orders --grep "order 17")" = 1 ]'
systemctl disable --now anel-relay@orders

echo "a signer that was installed by hand signs, and its key is found"
fails systemctl start anel-signer
anel key new signer --rights read
anel sign --new-key example.com/test --signing-key signing.key
install -D -m 600 -t /etc/anel-signer signing.key signer.key_secret
systemctl start anel-signer
eventually 'anel prove 1 >/dev/null 2>&1'
[[ $(anel verify) == *"as signed"* ]]
fails as anel ls /var/lib/anel-signer/heads
systemctl stop anel-signer "${nodes[@]}"

echo "no node starts without its disk"
mv $data /srv/disk
install -d -o anel -g anel $data
mount --bind /srv/disk $data
start
systemctl stop "${nodes[@]}"
umount $data
fails systemctl start aneld@0
systemctl stop aneld@0
[ -z "$(ls -A $data)" ]
mount --bind /srv/disk $data
start

echo "the next system user inherits nothing"
dpkg -P anel
adduser --quiet --system --group other
[ "$(stat -c %U $data/.anel/server.key_secret)" = anel ]

# systemd restarts a service that crashes.
! journalctl --quiet | grep -E 'anel.*code=(dumped|killed), status=[0-9]+/(ABRT|SEGV|BUS|ILL|FPE|SYS)' || exit 1
touch /test/passed
