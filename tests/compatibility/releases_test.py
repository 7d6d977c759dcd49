"""This build continues the data of an earlier version. The recording comes from record.py."""

import itertools
import pathlib
import shutil
import tempfile
import unittest

from tests.compatibility.scenario import FORMAT_8, FORMATS, RELEASES, THIS_BOOT, Workplace
from tests.support.process import wait_until


class Releases(unittest.TestCase):
    def each(self, boot=THIS_BOOT, releases=RELEASES):
        """Each recorded workplace, unpacked, and the facts about it."""
        for release, output_format in itertools.product(releases, FORMATS):
            workplace = Workplace(self.enterContext(tempfile.TemporaryDirectory()))
            yield workplace, workplace.unpack(output_format, boot, release)

    def check_all_continue(self, workplace, facts):
        run, messages = workplace.run, facts["messages"] + ["line 5\n", "row 3\n", "log 2\n"]
        with workplace.node() as ring:
            workplace.append("lines.txt", "line 5")
            run(f"send --nodes {ring.addresses()} --key alice.key --id alice/lines --resume --file lines.txt --state send.state")
            self.assertEqual(workplace.produce(ring, "row 3"), 2)
            if "early entry 0\n" in messages:
                workplace.follow(ring, "log 2")
            else:  # unpacking has given the log a new inode, and in 1.0 it has too few lines to be recognized by them
                run(f"send --nodes {ring.addresses()} --key alice.key -", input="log 2")
            for key in "rotated-0", "rotated-1", "recent":
                if f"paid-{key}\n" in messages:
                    self.assertEqual(workplace.send_with_key(ring, key), messages.index(f"paid-{key}\n") + 1)
            self.assertEqual(run(f"read {ring.feed(0)} --key bob.key --raw").stdout, "".join(messages))
            self.assertEqual(ring.stop(), [0])
        self.assertEqual(run("read data --reader auditor --raw").stdout, "".join(messages[4:]))
        run("verify --proof proof --public-key signing.key.pub")
        shutil.copy(workplace.path / "heads" / "checkpoint", workplace.path / "held")
        run("sign data --signing-key signing.key --heads heads --until-end")
        run("verify data --heads heads --public-key signing.key.pub")
        (workplace.path / "since").write_text(run("prove data --heads heads --from held").stdout)
        run("verify --proof since --from held --public-key signing.key.pub")
        (workplace.path / "proof").write_text(run(f"prove {len(messages) - 1} data --heads heads").stdout)
        self.assertIn("row 3", run("verify --proof proof --public-key signing.key.pub").stdout)

    def test_all_programs_resume_from_the_state_of_an_earlier_release(self):
        for workplace, facts in self.each():
            self.assertEqual(workplace.run("read data --cursor-file cursor --raw").stdout, "".join(facts["messages"][2:]))
            self.check_all_continue(workplace, facts)

    def test_all_programs_resume_from_old_state_after_a_reboot(self):
        for workplace, facts in self.each(boot="another boot"):
            self.check_all_continue(workplace, facts)

    def test_all_programs_resume_from_a_restored_backup_of_an_earlier_release(self):
        for workplace, facts in self.each(releases=FORMAT_8 + RELEASES):
            shutil.rmtree(workplace.path / "data")
            before = workplace.contents("backup")
            self.assertNotRegex(workplace.run("restore backup data").stdout, "repaired|not verified")
            self.assertEqual(workplace.contents("backup"), before)
            self.check_all_continue(workplace, facts)

    def test_all_programs_resume_after_format_8_is_migrated_in_place(self):
        for boot in THIS_BOOT, "another boot":
            for workplace, facts in self.each(boot, FORMAT_8):
                self.assertIn("migrated from format 8", workplace.run("repair --adopt data").stdout)
                self.assertFalse((workplace.path / "data/.anel.old-1").exists())
                self.assertRegex(workplace.run("settings data").stdout, "zstd")
                self.assertEqual(workplace.run("read data --cursor-file cursor --raw").stdout, "".join(facts["messages"][2:]))
                self.check_all_continue(workplace, facts)

    def test_an_old_backup_can_be_updated(self):
        for workplace, facts in self.each():
            self.check_all_continue(workplace, facts)
            workplace.run("backup --update data backup")
            workplace.run("verify backup")
            self.assertEqual(workplace.run("read backup --raw").stdout, workplace.run("read data --raw").stdout)

    def test_an_old_nats_stream_continues_and_fills_a_new_replica(self):
        for release in RELEASES:
            self.check_stream_continues(release)

    def check_stream_continues(self, release):
        workplace = Workplace(self.enterContext(tempfile.TemporaryDirectory()))
        wanted = "".join(workplace.unpack("nats", release=release)["messages"]) + "row 3\n"
        with workplace.ring_on_nats(2) as ring:
            replica = pathlib.Path(ring.data_of(1), ".anel")
            wait_until((replica / "ledger").exists, "node 1 has created its replica")
            shutil.copy(workplace.path / "data/.anel/server.key_secret", replica)
            ring.wait_healthy()
            self.assertEqual(workplace.produce(ring, "row 3"), 2)
            self.assertEqual(workplace.send_with_key(ring, "recent"), wanted.splitlines().index("paid-recent") + 1)
            for feed in ring.feeds():
                wait_until(lambda: workplace.run(f"read {feed} --key alice.key --raw", None).stdout == wanted, f"{feed} has all")


if __name__ == "__main__":
    unittest.main()
