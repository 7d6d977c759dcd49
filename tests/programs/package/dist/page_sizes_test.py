"""Runs a ring from the arm64 archive under Debian's kernels with 4 KiB and 16 KiB pages. Debian has no kernel with
64 KiB pages, so ring.ledger.page_sizes simulates those. Emulation cannot reveal memory-ordering bugs."""

import pathlib
import subprocess
import tempfile
import unittest

from tests.programs.package.dist.artefacts import extract_programs
from tests.ring.ledger.kernels.guest import Guest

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


class Arm64(unittest.TestCase):
    def check_ring(self, flavour, kib):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        programs = extract_programs("arm64", folder).iterdir()
        subprocess.run(["mkfs.ext4", "-q", folder / "disk", "256M"], check=True, stdout=subprocess.DEVNULL)
        with Guest(folder, "trixie", programs, "format=raw,file=disk", flavour) as guest:
            code, lines = guest.run(RING)
        self.assertEqual(code, 0, "\n".join(lines))
        self.assertRegex("\n".join(lines), rf"KernelPageSize: +{kib} kB")

    def test_a_ring_works_with_4_kib_pages(self):
        self.check_ring("arm64", 4)

    def test_a_ring_works_with_16_kib_pages(self):
        self.check_ring("arm64-16k", 16)


if __name__ == "__main__":
    unittest.main()
