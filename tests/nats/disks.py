"""Gives each machine its own disk for its node and its NATS server. A simulated power cut discards all unsynced writes.

Each disk is an ext4 in a file. A cut kills both processes and shuts the file system down without writing its journal.
By the boot id of its machine a node sees that there was a cut, so each machine has one of its own. Only root can do all
that.
"""

import contextlib
import fcntl
import os
import struct
import subprocess
import tempfile
import uuid

from tests.nats.cluster import NatsRing
from tests.support.harness import skip_file
from tests.support.ring import file_bytes, wait_until

EXT4_IOC_SHUTDOWN = 0x8004587D
WITHOUT_JOURNAL = struct.pack("I", 2)
DISK_BYTES = 12 << 30  # a hole in a file; a server has space for its stream of 4 GiB
TRIAL = 'cd "$0" && truncate -s 1M disk && mkfs.ext4 -q disk && mkdir root && mount -o loop disk root'


class Disk:
    """`places`: folders of one machine, all on this disk."""

    def __init__(self, folder, number, places):
        self.image = os.path.join(folder, f"disk_{number}.img")
        self.root = os.path.join(folder, f"disk_{number}")
        self.places = places
        self.boot = os.path.join(folder, f"boot_{number}")
        os.makedirs(self.root)
        with open(self.image, "wb") as file:
            file.truncate(DISK_BYTES)
        subprocess.run(["mkfs.ext4", "-q", "-F", self.image], check=True)
        self.mount()

    def mount(self):
        with open(self.boot, "w", encoding="ascii") as file:
            file.write(f"{uuid.uuid4()}\n")
        subprocess.run(["mount", "-o", "loop", self.image, self.root], check=True)
        for index, place in enumerate(self.places):
            own = os.path.join(self.root, str(index))
            os.makedirs(own, exist_ok=True)
            os.makedirs(place, exist_ok=True)
            subprocess.run(["mount", "--bind", own, place], check=True)

    @contextlib.contextmanager
    def frozen(self):
        """Each write waits meanwhile, and a process that waits cannot even be killed."""
        subprocess.run(["fsfreeze", "--freeze", self.root], check=True)
        try:
            yield
        finally:
            subprocess.run(["fsfreeze", "--unfreeze", self.root], check=True)

    def unmount(self):
        for place in [*self.places, self.root]:
            subprocess.run(["umount", place], check=False, stderr=subprocess.DEVNULL)

    def cut(self):
        descriptor = os.open(self.root, os.O_RDONLY)
        fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, WITHOUT_JOURNAL)
        os.close(descriptor)
        self.unmount()
        self.mount()


class DiskRing(NatsRing):
    def start(self):
        self.disks = []
        for node in self.nodes:
            places = [self.data_of(node.id), os.path.join(self.folder, f"server_{node.id}")]
            self.disks.append(Disk(self.folder, node.id, places))
        for node, own in zip(self.nodes, self.disks):
            # A disk is gone only when no process has it mounted any more, so a node keeps its own alone.
            others = [place for disk in self.disks if disk is not own for place in [*disk.places, disk.root]]
            node.command = ["unshare", "--mount", "sh", "-c",
                            'umount $2; mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$1"', own.boot,
                            *node.command, " ".join(others)]
        super().start()

    def __exit__(self, *error):
        if self.nats:
            self.nats.stop()
        for node in self.nodes:
            if node.running:
                node.kill()
        for disk in self.disks:
            disk.unmount()
        super().__exit__(*error)

    def cut_power(self, machines):
        # A node that has just started still has the other disks, and then they cannot be cut.
        wait_until(lambda: all(file_bytes(f"/proc/{node.pid}/comm") == b"aneld\n" for node in self.nodes),
                   "each node has its own disk alone")
        for number in machines:
            self.nodes[number].kill()
            self.nats.servers[number].kill()
        for number in machines:
            self.disks[number].cut()
        for number in machines:
            self.nats.servers[number].start()
            self.nodes[number].start()


def skip_without_disks():
    with tempfile.TemporaryDirectory(prefix="anel-power-") as folder:
        trial = subprocess.run(["unshare", "--mount", "sh", "-c", TRIAL, folder], capture_output=True, text=True, check=False)
    if trial.returncode != 0:
        skip_file(f"no disks can be made here, which only root can do: {trial.stderr.strip()}")
