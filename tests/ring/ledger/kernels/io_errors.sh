# shellcheck shell=dash
# Runs in the guest of io_errors_test.py. With ext4, /disk is a thin volume. A second volume can exhaust the pool, which
# makes every write to a new block fail while the file system stays writable.
set -eu
mount -t tmpfs tmp /tmp
trap 'cat /tmp/log' EXIT
export HOME=/tmp DM_DISABLE_UDEV=1 ANEL_TOKEN_TIMEOUT_MS=3000 ANEL_SILENCE_MS=600000 ANEL_NODES=127.0.0.1:5000

device() { dmsetup create "$1" --table "$2" && dmsetup mknodes; }
thin_volume() { dmsetup message pool 0 create_thin "$2" && device "$1" "0 200000 thin /dev/mapper/pool $2"; }
fails() { if "$@"; then echo "this should have failed: $*" && exit 1; fi; }
fill_pool() { sync && thin_volume filler 1 && fails dd if=/dev/zero of=/dev/mapper/filler bs=64k oflag=direct; }
free_pool() { dmsetup remove filler && dmsetup message pool 0 delete 1 && dmsetup suspend pool && dmsetup resume pool; }
remount() { umount /disk && mount -t "${1:-ext4}" /dev/mapper/volume /disk; }

dmsetup remove_all
dd if=/dev/zero of=/dev/vda bs=4k count=1 oflag=direct status=none

thin_ext4() {
    device metadata "0 8192 linear /dev/vda 0"
    device data "0 81920 linear /dev/vda 8192"
    device pool "0 81920 thin-pool /dev/mapper/metadata /dev/mapper/data 128 0 1 error_if_no_space"
    thin_volume volume 0
    mkfs.ext4 -q -t ext4 -b 4096 -N 256 -J size=4 -E nodiscard,lazy_itable_init=0,lazy_journal_init=0 /dev/mapper/volume
    mount -t ext4 /dev/mapper/volume /disk
}

start() {
    aneld --port 5000 2>>/tmp/log &
    node=$!
}
stop() { kill $node && wait $node; }
large_line() { echo "$1 $(head -c 150000 /dev/zero | tr '\0' x)"; }
send() { large_line "$1" | tee -a /tmp/acked | anel send --quiet --timeout "$TIMEOUT" -; }
has_all_acked() { anel verify --quiet "$1" && anel read "$1" --raw | grep -v ^unacked | cmp - /tmp/acked; }

node_fails() {
    thin_ext4
    export ANEL_DATA=/disk/data ANEL_SEGMENT_BYTES="$1"
    mkdir $ANEL_DATA
    start
    send before
    fill_pool
    large_line unacked | anel send --timeout "$TIMEOUT" - &
    fails wait $node
    kill -9 $!
    sync $ANEL_DATA/output.txt || true  # the text fails too, and the next node never hears of that
    free_pool
    start
    for number in 1 2 3 4 5 6 7 8; do send "after $number"; done
    stop
    remount
    has_all_acked $ANEL_DATA
    start
    send last
}

backup_fails() {
    thin_ext4
    export ANEL_DATA=/tmp/data
    mkdir $ANEL_DATA
    start
    send one
    anel backup --update $ANEL_DATA /disk/backup
    anel backup --update $ANEL_DATA /disk/backup
    send two
    fill_pool
    fails anel backup --update $ANEL_DATA /disk/backup
    free_pool
    anel backup --update $ANEL_DATA /disk/backup
    remount
    has_all_acked /disk/backup
}

# The first write into the block in which a checkpoint ends fails. The arguments run before the next start.
block_fails_on_f2fs() {
    volume="0 400000 linear /dev/vda 0"
    switch_to() { dmsetup load volume --table "$1" && dmsetup suspend --nolockfs volume && dmsetup resume volume; }
    device volume "$volume"
    dd if=/dev/zero of=/dev/mapper/volume bs=4M count=48 oflag=direct status=none  # an earlier test has left the same text
    mkfs.f2fs -q -f -t 0 /dev/mapper/volume
    mount -t f2fs /dev/mapper/volume /disk
    echo 16 >"$(echo /sys/fs/f2fs/dm-*/ipu_policy)"  # write out of place, as on a volume of more than 16 GiB
    export ANEL_DATA=/disk/data ANEL_SEGMENT_BYTES=128KiB
    mkdir $ANEL_DATA
    start
    send before
    until anel verify | grep -q ^checkpoint:; do sleep 0.1; done
    sync
    echo short | tee -a /tmp/acked | anel send --quiet --timeout "$TIMEOUT" -
    stop
    # On f2fs, an ack syncs the output too. Make the block dirty again, as a node that died before its sync would leave it.
    block=$((150000 / 4096))
    dd if=$ANEL_DATA/output.txt of=$ANEL_DATA/output.txt bs=4096 skip=$block seek=$block count=1 conv=notrunc status=none
    switch_to "0 400000 error"
    # A direct read starts the write-back, and reports its error.
    fails dd if=$ANEL_DATA/output.txt of=/dev/null bs=1M iflag=direct
    switch_to "$volume"
    sync $ANEL_DATA/output.txt || true  # the next node never hears of the error
    dd if=$ANEL_DATA/output.txt bs=1M iflag=direct | head -c 150000 >/tmp/stored
    head -c 150000 $ANEL_DATA/output.txt | fails cmp - /tmp/stored
    "$@"
    start
    anel rotate --timeout "$TIMEOUT"
    send after
    stop
    remount f2fs
    has_all_acked $ANEL_DATA
}
