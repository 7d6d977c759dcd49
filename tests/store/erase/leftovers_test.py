"""`anel erase` exits with 0 only if the text is gone: also from long lines, the journal, and what is no message."""

import json
import pathlib
import re
import shutil

from tests.support.erasure import delete_named, files_with, follow
from tests.support.process import main, wait_until
from tests.support.reading import ReadingTest, SingleNodeRing, change, lines, run

CARD = b"4111-2222-3333"
EVENT = b'{"customer":"c7","card":"%s"}' % CARD
NO_EVENTS = "anel erase: the recent messages are not JSON objects, so they have no fields; search for their text instead\n"


def pieces(text, *cuts, link=0):
    links = ["start", *(f"{link + cut:016x}" for cut in cuts), "end"]
    return [f"[anel piece {before}>{after}] ".encode() + text[begin:end]
            for before, after, begin, end in zip(links, links[1:], [0, *cuts], [*cuts, None])]


class WithRing(ReadingTest):
    def setUp(self):
        self.ring = self.enterContext(SingleNodeRing("jsonl"))
        self.data = pathlib.Path(self.ring.data)

    def erase(self, *options):
        return run("erase", self.data, "--reason", "why", "--yes", *(options or ("--where", "customer=c7")))

    def erase_ok(self, *options):
        code, printed, errors = self.erase(*options)
        hint = NO_EVENTS if b"nothing to erase" in printed else ""
        self.assertEqual((code, errors.removeprefix(hint), files_with(CARD, self.data)), (0, "", []))
        return printed.decode()

    def messages(self):
        return self.run_ok("read", self.data, "--raw", "--exclude", "anel_erased")


class Pieces(WithRing):
    def test_any_selection_takes_the_whole_line_and_only_its_sender(self):
        foreign = pieces(b'{"customer":"c8","card":"other"}', 14, 28)
        for selection in ("--where", "customer=c7"), ("--grep", CARD.decode()), ("--sequence",), ("--grep", "c7", "--client", "app"):
            first = int(self.run_ok("read", self.data, "--position", "--json").split(b'"cursor":')[1].split(b":")[1]) + 1
            for index, (own, other) in enumerate(zip(pieces(EVENT, 14, 28), foreign)):
                self.ring.write([other], "other")
                self.ring.write([own], f"app/0000000{index}")
                self.ring.rotate()
            printed = self.erase_ok(*selection, *[first + 3] * (len(selection) == 1))
            self.assertIn("erased 3 messages here", printed)
            self.assertEqual(set(self.messages().splitlines()), set(foreign))

    def test_an_exclusion_counts_for_the_whole_line(self):
        self.ring.write(pieces(b"keep this, although c7 is in another piece", 10))
        self.assertIn("nothing to erase", self.erase_ok("--grep", "c7", "--exclude", "keep"))

    def test_repeated_pieces_go_with_their_line(self):
        start, end = pieces(EVENT, 20)
        self.ring.write([start, start, end, end, end])
        self.erase_ok()
        self.assertEqual(self.messages(), b"")

    def test_a_stopped_mirror_is_named_for_a_line_that_the_log_has_deleted(self):
        start, end = pieces(EVENT, 14)
        self.ring.write([start])
        self.ring.rotate()
        self.ring.write([end])
        target = self.data.with_name("mirror")
        mirror = self.start("mirror", self.data, target)
        wait_until(lambda: files_with(CARD, target), "the mirror has the line")
        mirror.terminate()
        mirror.wait()
        (self.data / ".anel/copies").unlink()  # as with a mirror of 3.0
        self.ring.rotate()
        for number in 1, 2:
            self.ring.remove(number)
        for options in ["--also", target], []:
            self.assertRegex(self.erase("--where", "customer=c7", *options)[2], f"the mirror in {target} still has the text")
        self.erase_ok("--where", "customer=c8")

    def test_read_and_export_say_that_where_has_passed_over_pieces(self):
        self.ring.write([b'{"customer":"c8"}', *pieces(EVENT, 20)])
        self.ring.rotate()
        warning = "anel [a-z]*: --where has passed over .* pieces .* sequence 2; find them with --grep\n"
        for options in [], ["-c"], ["-n", 1]:
            self.assertRegex(self.run_on_sources(self.ring, "--where", "customer=c7", *options)[2], f"^{warning}$")
        self.assertRegex(run("export", self.data, self.ring.rows, "--where", "customer=c7")[2], warning)
        self.assert_reads(self.ring, ["--where", "customer=c8"], [b'{"customer":"c8"}'])
        self.assert_reads(self.ring, ["--grep", "c7"], pieces(EVENT, 20)[:1])


class Mentions(WithRing):
    def test_other_messages_with_the_value_are_counted_and_their_command_shows_them(self):
        others = [json.dumps({"log": '{"customer":"c7"}\n'}).encode(), b"app.log: c7 called"]
        self.ring.write([EVENT, *others, b'{"customer":"c70"}'])
        preview = run("erase", self.data, "--reason", "c7 asked", "--where", "customer=c7")[1].decode()
        for printed in preview, self.erase_ok(), self.erase_ok():
            command = re.search("2 other messages that contain c7; see (.*)", printed)[1]
        self.assertEqual(follow(command + " --raw"), lines(others))

    def test_a_sender_without_a_session_is_not_mentioned(self):
        self.run_ok("send", "--nodes", self.ring.addresses(), EVENT.decode())
        self.assertNotIn("client id", self.erase_ok())


class Journal(WithRing):
    def test_it_is_cleared_of_a_deleted_file_although_nothing_is_selected(self):
        self.ring.write([*[b"x" * 90] * 300, EVENT])
        self.ring.rotate()
        self.ring.write([b"later"])
        self.ring.rotate()
        self.ring.remove(1)
        self.assertNotEqual(files_with(CARD, self.data), [])
        self.assertIn("nothing to erase", self.erase_ok())
        before = sorted(self.data.iterdir())
        self.ring.stop()
        self.assertNotRegex(self.erase_ok(), "recorded|rotated")
        self.assertEqual(sorted(self.data.iterdir()), before)

    def test_a_stopped_ring_with_text_in_its_journal_has_to_be_started(self):
        self.ring.write([b"other"])
        self.ring.stop()
        self.assert_fails(self.erase(), 1, "Start the ring")
        self.ring.start()
        self.assertNotIn("recorded", self.erase_ok())


class NoMessages(WithRing):
    def test_appended_text_is_named_only_if_it_has_the_values(self):
        self.ring.write([EVENT])
        self.ring.rotate()
        for count, line in enumerate([b"customer c70", EVENT], 1):
            with open(self.ring.file(1), "ab") as file:
                file.write(line + b"\n")
            wait_until(lambda count=count: len(list(self.data.glob(".anel.discarded/0*"))) == count
                       and not self.ring.file(1).read_bytes().endswith((b"c70\n", EVENT + b"\n")), "the nodes have moved it")
            code, _, errors = self.erase()
            self.assertEqual((code, len(delete_named(errors))), (count - 1, count - 1))
        self.erase_ok()

    def overwrite_as_told(self, errors, text):
        path, command = re.search(r"anel erase: (\S+) has the text.* as many spaces, run (.*), and start them again", errors).groups()
        self.ring.stop()
        change(path, text, b" " * len(text))
        follow(command)
        self.ring.start()

    def test_adopted_text_is_named_here_and_in_a_backup(self):
        self.ring.stop()
        shutil.rmtree(self.data / ".anel")
        (self.data / "output.txt").write_bytes(lines([b"an older log", EVENT]))
        self.run_ok("repair", "--adopt", self.data)
        self.ring.start()
        self.ring.write([b"kept"])
        backup = self.data.with_name("backup")
        self.run_ok("backup", self.data, backup)
        code, _, errors = self.erase()
        self.assertEqual(code, 1)
        self.assertRegex(errors, f"{backup}/output.txt has the text in a line that is no message, at byte 13; delete this backup")
        shutil.rmtree(backup)
        self.overwrite_as_told(errors, EVENT)
        follow(re.search("run: (anel .*)", self.erase()[2])[1])
        self.erase_ok()
        self.assertIn(b"kept\n", self.messages())

    def test_an_accepted_loss_is_searched(self):
        self.ring.write([b"damaged", EVENT])
        self.ring.write([b"kept"])
        self.ring.rotate()
        self.ring.stop()
        change(self.ring.file(1), b'"sequence":1,', b'"sequenze":1,')
        self.run_ok("repair", "--adopt", "--accept-loss", self.data)
        self.ring.start()
        code, _, errors = self.erase()
        self.assertEqual(code, 1)
        self.overwrite_as_told(errors, EVENT)
        delete_named(self.erase()[2])
        self.erase_ok()

    def test_a_file_that_was_put_back_and_what_a_mirror_set_aside_are_named(self):
        self.ring.write([EVENT, b"x" * 70_000])
        self.ring.rotate()
        text = self.ring.file(1).read_bytes()
        wait_until(lambda: run("prune", self.data, "--retention-bytes", "64KiB") and not self.ring.file(1).exists(), "it is pruned")
        self.ring.file(1).write_bytes(text)
        mirror = self.data.with_name("mirror")
        mirror.mkdir()
        (mirror / "output.txt").write_bytes(text)
        self.start("mirror", self.data, mirror)
        wait_until((self.data / ".anel/copies").exists, "the mirror is listed")
        self.assertEqual(delete_named(self.erase()[2]), [str(self.ring.file(1)), str(mirror / "earlier.1")])
        self.erase_ok()


if __name__ == "__main__":
    main()
