"""Cross-compiles for arm64, and runs a ring under Debian's kernels with 4 KiB and 16 KiB pages. Debian has no kernel with
64 KiB pages, so those are simulated. Emulation cannot reveal memory-ordering bugs."""

import os
import platform
import subprocess
import tempfile
import unittest

from tests.verification.kernels.guest import REPOSITORY, Guest, unpack

BUILD = REPOSITORY / "build" / "arm64"

RING = """
set -e
mount -t ext4 /dev/vda /disk
cd /disk && mkdir data
export ANEL_DATA=data ANEL_NODES=127.0.0.1:5000..5002 ANEL_TOKEN_TIMEOUT_MS=3000
export ANEL_OUTPUT_BYTES=20000 ANEL_OUTPUT_SECONDS_MIN=0 ANEL_COMPRESS=zstd
node() { aneld --id $1 --port 500$1 2>>/tmp/node.$1 & }
send() { seq $1 $2 | anel send --quiet --timeout 300 -; }
trap 'tail /tmp/node.*' EXIT
node 0; first=$!; node 1; node 2
send 1 2000
kill -9 $first
send 2001 4000
node 0
send 4001 6000
for try in $(seq 300); do [ ! -e data/output.000001.txt.zst ] || break; sleep 1; done
ls data/output.000001.txt.zst
seq 6000 >sent
anel read --raw | cmp - sent
anel backup data copy
anel verify
grep -m 1 KernelPageSize /proc/self/smaps
"""


def setUpModule():
    global LIBRARIES
    dev = REPOSITORY / "dev"
    subprocess.run([dev, "install", "arm64"], check=True)
    tools = {"g++", "cmake", "ninja-build", "pkg-config"}
    needed = sorted(set(subprocess.check_output([dev, "packages", "build"], text=True).split()) - tools)
    LIBRARIES = unpack("libraries-arm64", platform.freedesktop_os_release()["VERSION_CODENAME"] + "/arm64", "--with-needs",
                       *needed)
    for link in LIBRARIES.glob("usr/lib/*-linux-gnu/*.so"):  # some lead to /lib, which is this machine's
        if link.is_symlink() and (target := os.readlink(link)).startswith("/lib"):
            link.unlink()
            link.symlink_to(f"{LIBRARIES}{target}")
    found_in = {"PKG_CONFIG_SYSROOT_DIR": str(LIBRARIES),
                "PKG_CONFIG_LIBDIR": f"{LIBRARIES}/usr/lib/aarch64-linux-gnu/pkgconfig:{LIBRARIES}/usr/share/pkgconfig"}
    settings = {"CMAKE_SYSTEM_NAME": "Linux", "CMAKE_SYSTEM_PROCESSOR": "aarch64", "CMAKE_SYSROOT": LIBRARIES,
                "CMAKE_C_COMPILER": "aarch64-linux-gnu-gcc", "CMAKE_CXX_COMPILER": "aarch64-linux-gnu-g++",
                "ANEL_TESTS": "OFF", "ANEL_PACKAGING": "OFF", "ANEL_WERROR": "ON"}
    subprocess.run(["cmake", "--preset", "release", "-B", BUILD, *(f"-D{name}={value}" for name, value in settings.items())],
                   cwd=REPOSITORY, env=os.environ | found_in, check=True, stdout=subprocess.DEVNULL)
    subprocess.run(["cmake", "--build", BUILD, "--target", "aneld", "anel"], check=True)
    subprocess.run(["aarch64-linux-gnu-gcc", "-shared", "-fPIC", "-o", BUILD / "bin/large_pages.so",
                    REPOSITORY / "tests/process/large_pages.c"], check=True)


class Arm64(unittest.TestCase):
    def check_ring(self, flavour, kib, before=""):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        subprocess.run(["mkfs.ext4", "-q", f"{folder}/disk", "256M"], check=True, stdout=subprocess.DEVNULL)
        with Guest(folder, "trixie", BUILD.glob("bin/*"), "format=raw,file=disk", flavour, LIBRARIES) as guest:
            code, lines = guest.run(before + RING)
        self.assertEqual(code, 0, "\n".join(lines))
        self.assertRegex("\n".join(lines), rf"KernelPageSize: +{kib} kB")

    def test_a_ring_works_with_4_kib_pages(self):
        self.check_ring("arm64", 4)

    def test_a_ring_works_with_16_kib_pages(self):
        self.check_ring("arm64-16k", 16)

    def test_a_ring_works_with_simulated_64_kib_pages(self):
        self.check_ring("arm64", 4, "export LD_PRELOAD=/bin/large_pages.so PAGE_BYTES=65536")


if __name__ == "__main__":
    unittest.main()
