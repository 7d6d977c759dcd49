"""Ledger files are deleted, truncated, edited, swapped or copied, both while the ring runs and while it is stopped. Each
change must be detected and reported with recovery steps that work."""

import json
import os
import re
import shutil
import tempfile
import unittest

from tests.support.load import Load, numbers_in, verify
from tests.support.process import BINARIES, Dealer, Ring, main, push_text, wait_until

SHORT_SEGMENTS = {"ANEL_SEGMENT_BYTES": "65536"}
CHECKPOINT_ROUNDS = 9  # a checkpoint is made after so many rounds at most


def path_in(ring, *parts):
    return os.path.join(ring.data, *parts)


def newest_segment(ring):
    return os.path.join(".anel", "journal", str(numbers_in(ring, "journal")[-1]))


def cut(size):
    return lambda path: os.truncate(path, size)


def replace(path):
    """As many editors save: a new file under the old name."""
    shutil.copyfile(path, path + ".new")
    os.rename(path + ".new", path)


def edit_start(path):
    with open(path, "r+b") as file:
        file.write(b"edited")


def append(path):
    with open(path, "ab") as file:
        file.write(b"mine\n")


def remove_folder(path):
    """All of it at once: while it goes file by file, the nodes make some of them again."""
    aside = tempfile.mkdtemp()
    os.rename(path, aside)
    shutil.rmtree(aside)


def copy_of(path):
    with open(path, "rb") as file:
        return file.read()


def put_back(data, path):
    """Into the same file."""
    with open(path, "r+b") as file:
        file.write(data)


class ExternalChanges(unittest.TestCase):
    def repair(self, ring, *flags, code=0):
        done = ring.anel("repair", *flags, ring.data)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def push(self, ring, count, client_id="keeper", known=0):
        """Messages known+1.. of one client whose instance stays the same."""
        with Dealer(ring, 0, client_id, 7) as client:
            self.assertEqual(client.hello(known)[:3], ["welcome", client_id, known])
            for number in range(known + 1, known + count + 1):
                client.push(number, [[0, b"%d" % number]])
                client.receive_ack(number)
        return [b"%d" % number for number in range(1, known + count + 1)]

    def check_continues(self, ring, known):
        """All nodes start again: nothing is missing, sequences and sessions go on."""
        for node in ring.nodes:
            if not node.running:
                node.start()
        ring.wait_healthy()
        self.assertEqual(ring.output().messages, [b"%d" % number for number in range(1, known + 1)])
        wanted = self.push(ring, 3, known=known)
        self.assertEqual(ring.output().messages, wanted)
        verify(self, ring)

    # --- while the ring runs ------------------------------------------------------------------------
    def hands_while_it_runs(self, part, deed, told, way):
        """@return the ring, stopped, with 20 acked messages of "keeper"."""
        ring = Ring(BINARIES, nodes=3)
        with ring:
            ring.wait_healthy()
            self.push(ring, 20)
            self.assertIn("stop all nodes first", self.repair(ring, code=2))
            ring.may_exit(11, 12)
            deed(path_in(ring, part if isinstance(part, str) else part(ring)))
            with Dealer(ring, 0, "other", 1) as client:  # nobody will ack this
                client.send("hello", "other", 1, 0)
                # The holder notices first; the others may come upon a consequence, and be gone before it.
                wait_until(lambda: any(not node.running and node.process.returncode == 12 for node in ring.nodes),
                           "a node names what was done")
            ended = [node for node in ring.nodes if not node.running]
            for node in ended:
                self.assertIn(node.process.returncode, (11, 12), ring.log_tail(node.id))
            lines = [ring.log_tail(node.id).splitlines()[-1] for node in ended if node.process.returncode == 12]
            line = next((line for line in lines if told in line), "\n".join(lines))
            self.assertIn("aneld: ", line)
            self.assertIn(told, line)
            self.assertIn(way, line)
            for node in ring.nodes:
                node.kill()
            yield ring

    def hands_after_a_crash(self, deed):
        """A node that runs or starts would write the missing text again by itself."""
        with Ring(BINARIES, nodes=1) as ring:
            ring.wait_healthy()
            self.push(ring, 20)
            ring.nodes[0].kill()
            deed(path_in(ring, "output.txt"))
            yield ring

    def test_anel_repair_rewrites_a_truncated_output(self):
        for ring in self.hands_after_a_crash(cut(100)):
            self.assertIn("rewritten from the journal: the output from byte 100 to ", self.repair(ring))
            self.check_continues(ring, 20)

    def test_anel_repair_adopt_recovers_from_a_removed_output(self):
        for ring in self.hands_after_a_crash(os.remove):
            self.assertIn("no messages are lost", self.repair(ring, code=1))
            self.assertIn("adopted: a new ledger continues after round", self.repair(ring, "--adopt"))
            self.check_continues(ring, 20)

    def test_anel_repair_adopt_recovers_from_an_output_saved_by_an_editor(self):
        for ring in self.hands_while_it_runs("output.txt", replace, "output.txt was removed or replaced",
                                             "anel repair --adopt /"):
            self.assertIn("adopted: a new ledger continues after round", self.repair(ring, "--adopt"))
            self.check_continues(ring, 20)

    def test_appended_text_is_saved_and_blanked_and_the_ring_goes_on(self):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            self.push(ring, 20)
            output = path_in(ring, "output.txt")
            before = copy_of(output)
            append(output)
            wait_until(lambda: copy_of(output) == before + b"    \n", "an idle ring blanks the text")
            append(output)
            self.push(ring, 3, known=20)
            self.assertTrue(copy_of(output).startswith(before + b"    \n" * 2))
            logs = "".join(ring.log_tail(node.id, 100) for node in ring.nodes)
            self.assertEqual([copy_of(path) for path in set(re.findall(r"is saved in (\S+\.txt)", logs))], [b"mine\n"] * 2)
            self.assertEqual([node.exit_code for node in ring.nodes], [None] * 3)
            self.assertEqual(ring.anel("read", ring.data, "--raw").stdout.split(), [str(number) for number in range(1, 24)])
            ring.anel("verify", ring.data).check_returncode()

    def test_any_other_change_ends_the_health_of_an_idle_ring(self):
        for deed in replace, edit_start:
            with self.subTest(deed), Ring(BINARIES, nodes=1) as ring:
                ring.wait_healthy()
                self.push(ring, 20)
                ring.may_exit(12)
                deed(path_in(ring, "output.txt"))
                wait_until(lambda: ring.anel("status").returncode != 0, "the status fails", 0.1)
                self.assertRegex(ring.anel("status").stdout + ring.log_tail(0), "output.txt .*anel (repair|verify)")

    def test_anel_repair_rewrites_an_edited_output(self):
        """The next checkpoint would vouch for it, so the node that makes it checks the output."""
        with Ring(BINARIES, nodes=3, settings={"ANEL_SEGMENT_BYTES": "256KiB"}) as ring:  # 39 rounds
            ring.wait_healthy()
            self.push(ring, 20)
            ring.may_exit(12)
            edit_start(path_in(ring, "output.txt"))
            with Dealer(ring, 0, "other", 1) as client:
                client.hello()
                for number in range(1, 100):
                    client.push(number, [[0, b"other"]])
                    wait_until(lambda: client.socket.poll(0) or not all(node.running for node in ring.nodes),
                               "an ack, or an end")
                    if not all(node.running for node in ring.nodes):
                        break
                    client.receive_ack(number)
            ended = [node for node in ring.nodes if not node.running]
            self.assertTrue(ended, "nobody noticed")
            for node in ended:
                self.assertEqual(node.exit_code, 12, ring.log_tail(node.id))
                self.assertIn("output.txt was changed while the ring was running", ring.log_tail(node.id).splitlines()[-1])
            for node in ring.nodes:
                node.kill()
            self.assertIn("rewritten from the journal: the output from byte 0 to ", self.repair(ring))
            ring.start()
            ring.wait_healthy()
            self.assertEqual(ring.output().messages[:20], [b"%d" % number for number in range(1, 21)])
            verify(self, ring)

    def test_a_node_exits_and_reports_why_when_the_newest_segment_is_removed(self):
        for _ in self.hands_while_it_runs(newest_segment, os.remove, "was removed while the ring was running", "move it back"):
            pass

    def test_a_node_exits_and_reports_why_when_the_newest_segment_is_shortened(self):
        for _ in self.hands_while_it_runs(newest_segment, cut(8300), "was shortened to 8300 bytes", "--accept-loss"):
            pass

    def test_a_node_exits_and_reports_why_when_the_ledger_is_removed(self):
        for _ in self.hands_while_it_runs(".anel/ledger", os.remove, ".anel/ledger was removed", "move it back"):
            pass

    def test_the_ring_can_start_again_after_the_anel_folder_is_moved_away_and_back(self):
        for ring in self.hands_while_it_runs(".anel", lambda path: os.rename(path, path + ".old"),
                                             "while the ring was running", "move it back"):
            os.rename(path_in(ring, ".anel.old"), path_in(ring, ".anel"))
            self.check_continues(ring, 20)

    def test_a_node_exits_and_reports_why_when_the_anel_folder_is_removed(self):
        for _ in self.hands_while_it_runs(".anel", remove_folder, "while the ring was running", "move it back"):
            pass

    def test_the_ring_continues_after_the_node_registry_is_removed(self):
        """Nothing in it is needed after the end of a node, so the nodes make it again."""
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            self.push(ring, 20)
            remove_folder(path_in(ring, ".anel", "nodes"))
            ring.nodes[2].kill()  # it finds nobody at its start, and the others find it
            self.check_continues(ring, 20)

    # Regression: a file is shortened while it is mapped, and the process that reads it gets a signal (SIGBUS). A node that
    # checks the file first names it. One that comes upon it by its map can only say that there is such a file.
    def emptied(self, part, provoke):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            self.push(ring, 20)
            place = path_in(ring, part(ring))
            kept = copy_of(place)
            ring.may_exit(12)
            os.truncate(place, 0)
            provoke(ring)
            wait_until(lambda: any(node.exit_code == 12 for node in ring.nodes), "who comes upon it ends")
            for node in ring.nodes:
                line = ring.log_tail(node.id).splitlines()[-1]
                if node.exit_code == 12:
                    mapped = "anel: a memory-mapped file in .anel was truncated, or its disk failed (SIGBUS)" in line
                    self.assertTrue(mapped or "was shortened to 0 bytes" in line, line)
                    self.assertIn("run anel verify" if mapped else "--accept-loss", line)
                else:  # killed, or not yet come upon it
                    self.assertIn(node.exit_code, (None, -9), line)
                    node.kill()
            put_back(kept, place)
            self.check_continues(ring, 20)

    def test_the_ring_continues_once_an_emptied_segment_is_restored(self):
        def write(ring):
            with Dealer(ring, 0, "other", 1) as client:
                client.send("hello", "other", 1, 0)
                wait_until(lambda: not all(node.running for node in ring.nodes), "the holder comes upon it")
        self.emptied(newest_segment, write)

    def test_the_ring_continues_once_an_emptied_ledger_file_is_restored(self):
        """Nothing reads it but who calls for an epoch, and who is called."""
        self.emptied(lambda ring: ".anel/ledger", lambda ring: ring.nodes[2].kill())

    def test_a_node_exits_and_trims_nothing_when_the_checkpoints_are_removed(self):
        """Regression: the folder of checkpoints is removed while the ring runs, and the journal is trimmed all the same."""
        for views, deed in ((1, shutil.rmtree), (3, shutil.rmtree), (3, lambda path: os.rename(path, path + ".old"))):
            with self.subTest(views=views):
                self.checkpoints_are_removed(views, deed)

    def checkpoints_are_removed(self, views, deed):
        """Nothing reads them but a start and who makes the next one: that one misses them, and trims nothing."""
        with Ring(BINARIES, nodes=3, settings=SHORT_SEGMENTS) as ring:
            ring.wait_healthy()
            self.push(ring, 10)
            if views > 1:  # a segment that the next checkpoint makes useless
                ring.nodes[2].kill()
                ring.wait_healthy([0, 1])
                ring.nodes[2].start()
                ring.wait_healthy()
            self.push(ring, 10, known=10)
            due = ring.status(0)["round"] - CHECKPOINT_ROUNDS
            wait_until(lambda: [one > due for one in numbers_in(ring, "checkpoint")] == [True], "no checkpoint is due")
            wait_until(lambda: len(numbers_in(ring, "journal")) == 1, "the segments it covers are trimmed")
            # A node that was late for the first view makes a second one, and that has a segment of its own.
            segment = numbers_in(ring, "journal")[0]
            self.assertTrue(segment > 1 or views == 1)
            place, kept = path_in(ring, ".anel", "checkpoint"), path_in(ring, "..", "kept")
            shutil.copytree(place, kept)
            ring.may_exit(11, 12)
            deed(place)
            with Dealer(ring, 0, "keeper", 7) as client:
                self.assertEqual(client.hello(20)[:3], ["welcome", "keeper", 20])
                acked = 20
                while acked < 100 and all(node.running for node in ring.nodes):
                    client.push(acked + 1, [[0, b"%d" % (acked + 1)]])
                    wait_until(lambda: client.socket.poll(0) or not all(node.running for node in ring.nodes),
                               "an ack, or an end")
                    if not client.socket.poll(0) or client.receive()[0] != "ack":
                        break  # the ring has lost the node that missed them
                    acked += 1
            # The others may come upon a consequence.
            told = ".anel/checkpoint was removed or replaced while the ring was running: if it was moved, move it back"
            wait_until(lambda: any(told in ring.log_tail(node.id) and node.exit_code == 12 for node in ring.nodes),
                       "a node misses them")
            self.assertIn(segment, numbers_in(ring, "journal"))
            for node in ring.nodes:
                self.assertIn(node.exit_code, (None, 11, 12), ring.log_tail(node.id))
                node.kill()
            ring.nodes[0].start()
            self.assertEqual(ring.nodes[0].process.wait(20), 11)
            self.assertIn(".anel/checkpoint is missing", ring.log_tail(0).splitlines()[-1])
            shutil.copytree(kept, place)
            ring.start()
            ring.wait_healthy()
            known = len(ring.output().messages)
            self.assertGreaterEqual(known, acked)
            self.check_continues(ring, known)

    def test_anel_repair_refuses_to_run_while_a_node_is_paused(self):
        with Ring(BINARIES, nodes=3) as ring:
            ring.wait_healthy()
            self.push(ring, 3)
            ring.nodes[1].pause()
            ring.nodes[0].kill()
            ring.nodes[2].kill()
            said = self.repair(ring, code=2)
            self.assertIn(f"process {ring.nodes[1].process.pid}", said)
            self.assertIn("nothing to do", self.repair(ring, "--dry-run"))
            ring.nodes[1].kill()
            self.assertIn("nothing to do", self.repair(ring))
            self.check_continues(ring, 3)

    # --- between runs -------------------------------------------------------------------------------
    def test_a_node_refuses_to_start_after_ledger_files_were_changed(self):
        deeds = [
            ("output.txt", os.remove, 12, "output.txt is missing", "--adopt"),
            ("output.txt", cut(3), 12, "output.txt was shortened to 3 bytes", "anel repair /"),
            ("output.txt", edit_start, 12, "output.txt was changed somewhere in the", "anel repair /"),
            ("output.txt", replace, 12, "output.txt was replaced by another file", "--adopt"),
            (".anel", shutil.rmtree, 12, "and the folder has no ledger", "the new ring will have no keys"),
            (".anel/ledger", os.remove, 11, ".anel/ledger is missing", "move it back"),
            (".anel/journal", shutil.rmtree, 11, ".anel/journal is missing", "move it back"),
            (newest_segment, os.remove, 11, "is missing", "move it back"),
            (".anel/checkpoint", shutil.rmtree, 11, ".anel/checkpoint is missing", "move it back"),
            (".anel/ledger", replace, 12, ".anel was copied or restored", "--adopt"),
        ]
        with Ring(BINARIES, nodes=1, settings=SHORT_SEGMENTS) as ring:
            ring.wait_healthy()
            self.push(ring, 20)
            # While the journal has all text, a node writes it again.
            self.push(ring, 450, known=20)
            wait_until(lambda: min(numbers_in(ring, "journal")) > 1, "the journal is trimmed")
            node = ring.nodes[0]
            self.assertEqual(node.stop(), 0)
            kept = path_in(ring, "..", "kept")
            for part, deed, code, told, way in deeds:
                name = part if isinstance(part, str) else part(ring)
                with self.subTest(part=name, deed=getattr(deed, "__name__", "cut")):
                    os.mkdir(kept)
                    place = path_in(ring, name)
                    top = path_in(ring, name.split(os.sep)[0])
                    # Moved away and copied: the deed is done to the copy, the real files come back afterwards.
                    if deed in (os.remove, shutil.rmtree, replace):
                        os.rename(place, os.path.join(kept, "part"))
                        if deed is replace:
                            shutil.copyfile(os.path.join(kept, "part"), place)
                    else:
                        shutil.copyfile(place, os.path.join(kept, "bytes"))
                        deed(place)
                    node.start()
                    self.assertEqual(node.process.wait(20), code, ring.log_tail(0))
                    line = ring.log_tail(0).splitlines()[-1]
                    self.assertIn(told, line)
                    self.assertIn(way, line)
                    self.assertTrue(os.path.exists(top) or deed in (os.remove, shutil.rmtree))
                    if os.path.exists(os.path.join(kept, "part")):
                        os.rename(os.path.join(kept, "part"), place)
                    else:
                        with open(os.path.join(kept, "bytes"), "rb") as old, open(place, "r+b") as file:
                            file.write(old.read())
                    shutil.rmtree(kept)
            self.check_continues(ring, 470)

    # --- backup -------------------------------------------------------------------------------------
    def test_a_backup_of_a_busy_ring_is_restored(self):
        copies = tempfile.mkdtemp(prefix="anel-backup-")
        try:
            with Ring(BINARIES, nodes=3, settings=SHORT_SEGMENTS) as ring, Load(ring) as load:
                ring.wait_healthy()
                self.push(ring, 20)
                load.start_everywhere([0, 1, 2], filler=2000)
                for turn in range(3):
                    load.wait_acks(30)
                    acked = {pusher.client_id: pusher.acked for pusher in load.pushers}
                    done = ring.anel("backup", ring.data, os.path.join(copies, str(turn), "data"))
                    self.assertEqual(done.returncode, 2, "its parent is missing")
                    os.mkdir(os.path.join(copies, str(turn)))
                    done = ring.anel("backup", "--json", ring.data, os.path.join(copies, str(turn), "data"))
                    self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
                    self.assertTrue(json.loads(done.stdout)["complete"])
                done = ring.anel("backup", ring.data, os.path.join(copies, "2", "data"))
                self.assertEqual(done.returncode, 2)
                self.assertIn("is not empty", done.stderr)
                load.finish()
                check_load = ring.output().messages
                verify(self, ring)
            with Ring(BINARIES, nodes=3, folder=os.path.join(copies, "2"), settings=SHORT_SEGMENTS) as restored:
                for node in restored.nodes:
                    self.assertEqual(node.process.wait(20), 12)
                    self.assertIn("anel repair --adopt /", restored.log_tail(node.id))
                self.assertIn("adopted: ", self.repair(restored, "--adopt"))
                restored.start()
                restored.wait_healthy()
                verify(self, restored)
                messages = restored.output().messages
                self.assertEqual(messages, check_load[:len(messages)])
                for client_id, last in acked.items():
                    own = [text for text in messages if text.startswith(client_id.encode() + b" ")]
                    self.assertGreaterEqual(len(own), last, "acked before the backup began")
                with Dealer(restored, 0, "keeper", 7) as client:
                    self.assertEqual(client.hello(20)[:3], ["welcome", "keeper", 20])
                push_text(restored, 1, "behind it")
                verify(self, restored)
        finally:
            shutil.rmtree(copies)


if __name__ == "__main__":
    main()
