"""Simulates the 16 KiB and 64 KiB memory pages of some arm64 kernels. programs.package.dist.page_sizes boots a real arm64 kernel."""

import os

from tests.support.process import BINARIES, main
from tests.support.reading import ReadingTest, SingleNodeRing, lines, numbered


class PageSizes(ReadingTest):
    def test_a_ring_writes_and_reads_with_larger_memory_pages(self):
        for kib in 16, 64:
            pages = {"LD_PRELOAD": os.path.join(BINARIES, "liblarge_pages.so"), "PAGE_BYTES": str(kib * 1024)}
            with self.subTest(kib=kib), SingleNodeRing(**pages) as ring:
                with open(f"/proc/{ring.nodes[0].pid}/maps", encoding="utf-8") as maps:
                    self.assertIn("liblarge_pages.so", maps.read())
                ring.fill(1)
                self.assertEqual(self.run_ok("read", ring.data, "--raw", env=os.environ | pages), lines(numbered(1, 8)))
                self.run_ok("verify", ring.data, env=os.environ | pages)


if __name__ == "__main__":
    main()
