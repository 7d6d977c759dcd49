"""Logs the writes and flushes of a QEMU disk, and reconstructs the disk's contents after a power cut.

The log has the format of Linux's dm-log-writes. The guest adds marks to it, such as "this message was acked", by writing
them to a block after the end of the file system. So their order among the flushes is exact, however busy the machine is.
"""

import dataclasses
import errno
import os
import random
import struct
import subprocess

SECTOR, BLOCK = 512, 4096
FILE_SYSTEM_BYTES = 512 << 20
MARK_BLOCK = FILE_SYSTEM_BYTES // BLOCK
FLUSH_FLAG = 1

EXT4 = "mkfs.ext4 -q -F -b 4096 -E lazy_itable_init=0,lazy_journal_init=0"
# name: (the command that makes it, arguments of mount). A periodic commit of btrfs would hide a missing sync by chance.
FILE_SYSTEMS = {
    "ext4": (EXT4, "-t ext4"),
    "ext4 data=writeback": (EXT4, "-t ext4 -o data=writeback"),
    "btrfs": ("mkfs.btrfs -q -f", "-t btrfs -o commit=3600"),
    "XFS": ("mkfs.xfs -q -f", "-t xfs"),
    "f2fs": ("mkfs.f2fs -q -f", "-t f2fs"),
}


@dataclasses.dataclass
class Interval:
    """What happened between two flushes."""
    writes: list = dataclasses.field(default_factory=list)  # (offset, bytes), each within one block
    marks: list = dataclasses.field(default_factory=list)  # (word, number)


@dataclasses.dataclass(frozen=True)
class Cut:
    """The power fails at the end of this interval. Each of its writes has reached the disk with the chance `share`."""
    interval: int
    share: float = 0
    seed: int = 0

    def writes(self, intervals):
        chance = random.Random(self.seed)
        flushed = [write for interval in intervals[:self.interval] for write in interval.writes]
        return flushed + [write for write in intervals[self.interval].writes if chance.random() < self.share]


def parse_log(log):
    intervals, at = [Interval()], 0
    while at + SECTOR <= len(log):
        sector, sectors, flags = struct.unpack_from("<QQQ", log, at)
        offset, data = sector * SECTOR, log[at + SECTOR:at + SECTOR + sectors * SECTOR]
        at += SECTOR + sectors * SECTOR
        if flags == FLUSH_FLAG:
            intervals.append(Interval())
        elif flags or not sectors or at > len(log):
            break  # QEMU was killed while it wrote this entry, so the guest never heard that it was done
        elif offset >= FILE_SYSTEM_BYTES:
            word, number = data.rstrip(b"\0").decode().split()
            intervals[-1].marks.append((word, int(number)))
        else:
            starts = [0, *range(BLOCK - offset % BLOCK, len(data), BLOCK), len(data)]
            intervals[-1].writes += [(offset + start, data[start:end]) for start, end in zip(starts, starts[1:])]
    return intervals


def used_blocks(path):
    """(offset, bytes) of all blocks of a sparse file that are not zero."""
    blocks, offset, zeros = [], 0, bytes(BLOCK)
    with open(path, "rb", buffering=0) as file:
        try:
            while True:
                offset = file.seek(offset, os.SEEK_DATA)
                if (block := file.read(BLOCK)) != zeros:
                    blocks.append((offset, block))
                offset += BLOCK
        except OSError as error:
            if error.errno != errno.ENXIO:  # no more data
                raise
    return blocks


class Disk:
    """Two files in the guest's folder. They may be changed while the guest runs, if it has not mounted the disk."""

    DRIVE = ("driver=blklogwrites,file.driver=file,file.filename=disk,file.cache.no-flush=on,"
             "log.driver=file,log.filename=log,log.cache.no-flush=on")
    # Then the log has only writes and flushes.
    DEVICES = ["-global", "virtio-blk-device.discard=off", "-global", "virtio-blk-device.write-zeroes=off"]

    def __init__(self, folder):
        self.image, self.log = folder / "disk", folder / "log"
        self.fill([])
        self.clear_log()

    def clear_log(self):
        """Only while no guest runs."""
        self.log.write_bytes(bytes(SECTOR))  # the place of the log's header
        self.log_start = SECTOR

    def format(self, file_system):
        """@return the writes that create an empty file system"""
        empty = self.image.with_name("empty")
        with open(empty, "wb") as file:
            file.truncate(FILE_SYSTEM_BYTES)
        subprocess.run([*FILE_SYSTEMS[file_system][0].split(), empty], check=True, capture_output=True)
        writes = used_blocks(empty)
        empty.unlink()
        return writes

    def fill(self, writes):
        """The disk has these writes and nothing else."""
        with open(self.image, "wb") as file:
            file.truncate(FILE_SYSTEM_BYTES + BLOCK)
            for offset, data in writes:
                os.pwrite(file.fileno(), data, offset)
        self.log_start = self.log.stat().st_size if self.log.exists() else SECTOR

    def intervals(self):
        """Since the disk was filled."""
        with open(self.log, "rb") as file:
            file.seek(self.log_start)
            return parse_log(file.read())
