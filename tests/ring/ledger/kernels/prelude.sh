# shellcheck shell=dash
# Runs in the QEMU guest before each script. It mounts the disk as a fresh boot would, and defines shared functions.
# machine.py sets MOUNT, MARK_BLOCK and TIMEOUT. All mounts and processes are cleaned up when the script exits.

# report NAME CODE FILE: hands an exit code and an output to the test.
report() { echo "@report $1 $2 $(base64 -w 0 "$3")"; }

# run NAME COMMAND...: runs the command and reports it.
run() {
    local name=$1 code=0
    shift
    "$@" >/tmp/output 2>&1 || code=$?
    report "$name" $code /tmp/output
    return $code
}

# mark WORD NUMBER: puts a note into the log of the disk, without a flush.
mark() { echo "$1 $2" | dd of=/dev/vda bs=4096 seek="$MARK_BLOCK" conv=sync,notrunc oflag=direct status=none; }

# wait_until PID COMMAND...: fails as soon as that process has ended, or after the timeout.
wait_until() {
    local process=$1 start now _
    IFS=. read -r start _ </proc/uptime
    shift
    until "$@"; do
        IFS=. read -r now _ </proc/uptime
        kill -0 "$process" 2>/dev/null && [ $((now - start)) -lt "$TIMEOUT" ] || return 1
        usleep 50000
    done
}

mount_disk() {
    blockdev --flushbufs /dev/vda  # the test has changed the disk
    dmesg -c >/dev/null
    # shellcheck disable=SC2086  # several arguments
    mount $MOUNT /dev/vda /disk || { dmesg; return 1; }
}

mount -t tmpfs tmp /tmp
cat /proc/sys/kernel/random/uuid >/tmp/boot_id
mount -o bind /tmp/boot_id /proc/sys/kernel/random/boot_id
run mount mount_disk && cd /disk || exit 1

export HOME=/disk ANEL_DATA=data ANEL_FORMAT=jsonl ANEL_TOKEN_TIMEOUT_MS=3000 ANEL_SILENCE_MS=600000
export ANEL_SEGMENT_BYTES=64KiB ANEL_OUTPUT_BYTES=32KiB ANEL_RETENTION_BYTES=96KiB ANEL_COMPRESS=zstd
