# shellcheck shell=dash
# Runs in the guest of shares_test.py. The kernel exports a folder and mounts it again, and a backup is written to that
# mount.
set -eu
mount -t tmpfs tmp /tmp
trap 'dmesg | tail; umount /mnt; cat /tmp/log' EXIT  # while the server still runs
export HOME=/tmp ANEL_TOKEN_TIMEOUT_MS=3000 ANEL_SILENCE_MS=600000 ANEL_NODES=127.0.0.1:5000
mkfs.ext4 -q -t ext4 /dev/vda
mount -t ext4 /dev/vda /disk
mkdir -p /disk/share /disk/data /mnt /etc/ksmbd /run /var/run /var/lib/nfs/v4recovery
echo root:x:0:0::/: >/etc/passwd

mount_nfs() {
    mount -t nfsd nfsd /proc/fs/nfsd
    touch /var/lib/nfs/etab /var/lib/nfs/rmtab
    exportfs -i -o rw,fsid=0,no_root_squash,no_subtree_check 127.0.0.1:/disk/share
    rpc.mountd -N 3
    rpc.nfsd -N 3 --grace-time 10 --lease-time 10 --port 2049
    mount -t nfs4 -o vers=4.2,addr=127.0.0.1,clientaddr=127.0.0.1 127.0.0.1:/ /mnt
}

mount_smb() {
    mkdir /share  # ksmbd does not see the mounts of this namespace
    printf '[global]\n[share]\npath = /share\nread only = no\n' >/etc/ksmbd/ksmbd.conf
    ksmbd.adduser --add --password=secret root
    ksmbd.mountd
    timeout "$TIMEOUT" sh -c 'until netstat -ltn | grep -q :445; do sleep 0.1; done'
    mount -t cifs -o username=root,password=secret //127.0.0.1/share /mnt
}

update_and_restore() {
    aneld --data /disk/data --port 5000 2>/tmp/log &
    for turn in 1 2 3 4 5; do
        anel send --timeout "$TIMEOUT" $turn
        [ $((turn % 2)) = 1 ] || anel rotate --timeout "$TIMEOUT"
        anel backup --update /disk/data /mnt/anel
    done
    anel verify /mnt/anel
    anel restore /mnt/anel /disk/restored
    [ "$(anel read /disk/restored --raw | xargs)" = "1 2 3 4 5" ]
}
