"""Uses bindfs to simulate a folder shared with a virtual machine, which caches data and metadata and sends no change
notifications."""

import os
import pathlib
import shutil
import subprocess
import uuid

from tests.support.process import TIMEOUT, enter_namespaces, main, skip_file, wait_until
from tests.support.readers import ANEL
from tests.support.reading import ReadingTest, SingleNodeRing, lines, numbered


class Share(ReadingTest):
    def share(self, ring, *options):
        """The ring's folder as the guest has it."""
        share = pathlib.Path(ring.folder + ".share")
        share.mkdir()
        self.addCleanup(share.rmdir)
        subprocess.run(["bindfs", *options, ring.folder, share], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", share], check=True)
        return share

    def check_watch(self, has_own_kernel, *options):
        ring = self.enterContext(SingleNodeRing(ANEL_OUTPUT_BYTES="1000", ANEL_OUTPUT_SECONDS_MIN="0"))
        ring.write(numbered(1, 1))
        command = [ANEL, "watch", self.share(ring, *options) / "data", "--from", "start", "--raw"]
        if has_own_kernel:
            boot = pathlib.Path(ring.folder, "boot_id")
            boot.write_text(f"{uuid.uuid4()}\n", encoding="ascii")
            command = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"',
                       boot, *command]
        shown = pathlib.Path(ring.folder, "shown")
        with shown.open("wb") as file, subprocess.Popen(command, stdout=file, stderr=subprocess.PIPE) as watch:
            def wait_for(last):
                wait_until(lambda: watch.poll() is not None or shown.read_bytes() == lines(numbered(1, last)),
                           f"it has shown {last} messages")
            try:
                for last in 1, 2, 3:  # each alone, so that no later write makes the share drop its cache
                    wait_for(last)
                    ring.write(numbered(last + 1, last + 1))
                for last in range(5, 201):  # many new files
                    ring.write(numbered(last, last))
                wait_for(200)
                ring.nodes[0].kill()
                ring.start()
                ring.write(numbered(201, 201))
                wait_for(201)
            finally:
                watch.terminate()
            self.assertEqual((watch.communicate(timeout=TIMEOUT)[1], watch.returncode), (b"", 0))

    def test_a_backup_to_a_shared_folder_is_complete(self):
        ring = self.filled(2)
        self.run_ok("backup", ring.data, self.share(ring) / "copy")
        self.run_ok("repair", "--adopt", ring.folder + "/copy")
        self.assertEqual(self.run_ok("read", ring.folder + "/copy", "--raw"), lines(numbered(1, 14)))

    def test_anel_watch_in_the_guest_shows_new_messages(self):
        self.check_watch(True)

    def test_anel_watch_shows_new_messages_through_a_local_cached_share(self):
        self.check_watch(False)

    def test_anel_watch_shows_new_messages_through_an_uncached_share(self):
        self.check_watch(True, "-o", "direct_io")


if __name__ == "__main__":
    if not shutil.which("bindfs") or not os.access("/dev/fuse", os.W_OK):
        skip_file("this machine has no bindfs, or no FUSE")
    enter_namespaces("--mount")
    main()
