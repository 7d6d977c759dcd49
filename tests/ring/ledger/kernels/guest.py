"""Boots a Debian kernel in QEMU, with BusyBox and the given programs.

    with Guest(folder, "trixie", programs, disk="driver=file,filename=disk.img") as guest:
        code, lines = guest.run("uname -r")
"""

import base64
import glob
import lzma
import os
import pathlib
import re
import shutil
import socket
import subprocess

from tests.support.harness import BINARIES, REPOSITORY, TIMEOUT, TimedOut, skip_file

os.environ["PATH"] += ":/usr/sbin:/sbin"

# KVM is not used: many machines that run tests are virtual themselves, and theirs is missing or unreliable.
QEMU = {"amd64": ["qemu-system-x86_64", "-cpu", "Nehalem"],
        "arm64": ["qemu-system-aarch64", "-machine", "virt", "-cpu", "neoverse-n1"]}
CONSOLE = {"amd64": "ttyS0", "arm64": "ttyAMA0"}
MODULES = ["virtio_pci", "virtio_blk", "virtio_console", "virtio_net", "crc32c_generic", "crc32_generic", "ext4",
           "tcp_diag"]
# With random addresses QEMU would have to translate the code of a program again at each of its starts.
KERNEL_OPTIONS = "loglevel=5 panic=-1 mitigations=off cryptomgr.notests norandmaps"

# Each line from the host is a script in base64. It runs with processes of its own, which all end with it.
INIT = """#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin
mkdir -p /proc /sys /dev /tmp /disk
mount -t proc proc /proc && mount -t sysfs sys /sys && mount -t devtmpfs dev /dev
for module in /modules/*; do insmod "$module"; done
ip link set lo up
until [ -e /dev/vda ] && [ -e /dev/vport?p1 ]; do sleep 0.1; done
exec 3<>"$(echo /dev/vport?p1)"
while read -r script <&3; do
    echo "$script" | base64 -d >/script
    unshare --pid --fork --mount-proc sh /script </dev/null >&3 2>&3
    printf '\\n@exit %s\\n' $? >&3
done
"""


def unpack(name, release, *packages):
    """The folder in which these packages of Debian are unpacked. Skips the test file if they cannot be had."""
    folder = REPOSITORY / "build" / "tools" / name
    if subprocess.run([REPOSITORY / "tests/programs/package/systems/unpack.sh", folder, release, *packages], check=False).returncode != 0:
        skip_file(f"{packages[-1]} of Debian {release} cannot be had")
    return folder


def unpack_kernel(release, flavour="amd64"):
    return unpack(f"kernel-{release}-{flavour}", f"{release}/{flavour.split('-')[0]}", "--with-needs", "busybox-static",
                  f"linux-image-{flavour}")


def copy_libraries(program, source, root):
    """Copies what the program needs to start, from below `source` to below `root`."""
    told = subprocess.check_output(["readelf", "--dynamic", "--program-headers", program], text=True)
    for name in re.findall(r"(?:Shared library: \[|program interpreter: )(.*)\]", told):
        target = root / (name.lstrip("/") if "/" in name else f"lib/{name}")
        if not target.exists():
            places = (pathlib.Path(BINARIES).parent, "lib/anel"), (source, "lib/*-linux-gnu"), (source, "usr/lib/*-linux-gnu")
            found = next(path for top, below in places for path in top.glob(f"{below}/{os.path.basename(name)}"))
            target.parent.mkdir(exist_ok=True)
            shutil.copy(found, target)
            copy_libraries(found, source, root)


def copy_modules(kernel, version, names, root):
    """Numbers them in the order in which they have to be loaded."""
    base = kernel / "usr" if (kernel / "usr/lib/modules" / version).is_dir() else kernel
    if not (base / "lib/modules" / version / "modules.dep").exists():
        subprocess.run(["depmod", "--basedir", base, version], check=True, stderr=subprocess.DEVNULL)
    told = subprocess.run(["modprobe", "--dirname", base, "--set-version", version, "--show-depends", "--all", *names],
                          capture_output=True, text=True, check=False).stdout  # a kernel need not have each of them
    (root / "modules").mkdir()
    for number, path in enumerate(dict.fromkeys(re.findall(r"insmod (\S+)", told))):
        with (lzma.open if path.endswith(".xz") else open)(path, "rb") as file:
            (root / "modules" / f"{number:02}.ko").write_bytes(file.read())


class Guest:
    def __init__(self, folder, release, programs, disk, flavour="amd64", libraries=pathlib.Path("/"), modules=(),
                 devices=()):
        """folder: for its files; programs: paths, which it has in /bin; disk: QEMU's options of the drive /dev/vda;
        flavour: as in the name of the kernel's package; libraries: the root that has those of the programs;
        modules: of the kernel, beside MODULES; devices: more arguments for QEMU, without which there is no network."""
        self.devices = devices
        self.folder, self.disk, self.architecture = pathlib.Path(folder), disk, flavour.split("-")[0]
        kernel = unpack_kernel(release, flavour)
        [self.image] = glob.glob(f"{kernel}/boot/vmlinuz-*")
        self.version = self.image.split("vmlinuz-")[1]
        root = self.folder / "root"
        (root / "bin").mkdir(parents=True)
        for program in [*kernel.glob("**/bin/busybox"), *programs]:
            shutil.copy(program, root / "bin")
            if pathlib.Path(program).read_bytes().startswith(b"\x7fELF"):
                copy_libraries(program, libraries, root)
        copy_modules(kernel, self.version, [*MODULES, *modules], root)
        (root / "init").write_text(INIT, encoding="ascii")
        (root / "init").chmod(0o755)
        subprocess.run("find . | cpio --quiet --create --format newc >../initramfs", shell=True, cwd=root, check=True)
        shutil.rmtree(root)
        self.process = self.port = None

    def __enter__(self):
        ours, theirs = socket.socketpair()
        with theirs:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *QEMU[self.architecture], "-m", "1024", "-nodefaults", "-no-reboot",
                 "-display", "none", "-serial", "file:console", "-kernel", self.image, "-initrd", "initramfs",
                 "-append", f"console={CONSOLE[self.architecture]} {KERNEL_OPTIONS}", *self.devices,
                 "-drive", f"if=virtio,{self.disk}", "-chardev", f"socket,id=port,fd={theirs.fileno()}",
                 "-device", "virtio-serial-pci", "-device", "virtserialport,chardev=port"],
                cwd=self.folder, pass_fds=[theirs.fileno()])
        ours.settimeout(5 * TIMEOUT)
        with ours:
            self.port = ours.makefile("rwb")
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.port.close()

    def console(self):
        return (self.folder / "console").read_text(errors="replace")[-4000:]

    def run(self, script, until=None):
        """Runs a shell script. @return (exit code, lines); the code is None if the script has printed the line `until`,
        and still runs."""
        self.port.write(base64.b64encode(script.encode()) + b"\n")
        self.port.flush()
        lines = []
        try:
            while line := self.port.readline().decode(errors="replace"):
                if line.startswith("@exit "):
                    return int(line.split()[1]), lines[:-1] if lines[-1:] == [""] else lines
                if line.rstrip("\n") == until:
                    return None, lines
                lines.append(line.rstrip("\n"))
        except TimeoutError:
            pass
        raise TimedOut("\n".join(["the guest has ended or hangs", *lines[-20:], self.console()]))
