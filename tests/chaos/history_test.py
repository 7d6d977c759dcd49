"""Tests that history.py accepts a correct run, and names the violated guarantee for each incorrect one."""

import json
import unittest

from tests.chaos.history import (Advised, Beside, Ended, Exited, Outcome, Read, Seen, Swapped, Warned,
                                              WentBack, judge)


def output(*texts, first=1):
    rows = ({"sequence": at, "message": text} for at, text in enumerate(texts, first))
    return "".join(json.dumps(row) + "\n" for row in rows).encode()


SNAPSHOT = output("till 1")
OLD = output("till 1", "till 2")
NEW = output("till 1", "web 1", "till 4")
# All goes back to a snapshot, except for the folder b.
RUN = {
    "first": Outcome("till 1", "acked", 1),
    "lost": Outcome("till 2", "acked", 2),
    "read first": Read("reader", 1, "till 1"),
    "read lost": Read("reader", 2, "till 2"),
    "old a": Seen("a", OLD),
    "old b": Seen("b", OLD),
    "back": WentBack(SNAPSHOT),
    "swap a": Swapped("a", SNAPSHOT),
    "other": Outcome("web 1", "acked", 2),
    "client told": Warned("till"),
    "in flight": Outcome("till 3", "unknown"),
    "next": Outcome("till 4", "acked", 3),
    "exit": Exited("till", 3, False),
    "reader told": Warned("reader"),
    "read again": Read("reader", 1, "till 1"),
    "end": Ended(12, "aneld: keep this node's folder", True),
    "advice": Advised("b", OLD, [2]),
    "swap b": Swapped("b", NEW),
    "stranger": Beside(b""),
    "new a": Seen("a", NEW),
    "new b": Seen("b", NEW),
}


class History(unittest.TestCase):
    def check(self, changes, *words):
        """A change to None leaves that event out. Without words the run must be right."""
        findings = judge([event for event in (RUN | changes).values() if event is not None])
        if not words:
            self.assertEqual(findings, [])
        else:
            self.assertTrue(any(all(word in one for word in words) for one in findings), findings)

    def ending_with(self, last):
        return {"swap b": Swapped("b", b""), "new a": Seen("a", last), "new b": Seen("b", last)}

    def test_a_loss_is_accepted_if_all_clients_were_notified(self):
        self.check({})

    def test_a_second_writer_is_detected(self):
        self.check({"late": Outcome("stale 1", "acked", 3)}, "S1", "acked for")
        self.check({"new b": Seen("b", OLD)}, "S1", "another history")

    def test_a_missing_or_misplaced_acked_message_is_detected(self):
        self.check({"in flight": Outcome("till 3", "acked")}, "S2", "till 3")
        self.check({"next": Outcome("till 4", "acked", 4)}, "S2", "till 4")
        self.check({"back": WentBack(OLD)}, "S2", "the copy")

    def test_a_duplicated_or_unsent_message_is_detected(self):
        self.check(self.ending_with(NEW + output("till 4", first=4)), "S3", "twice")
        self.check(self.ending_with(NEW + output("till 9", first=4)), "S3", "nobody")

    def test_gaps_and_reordered_messages_are_detected(self):
        self.check(self.ending_with(NEW + output("till 3", first=4)), "S4", "after a later")
        self.check(self.ending_with(SNAPSHOT + output("web 1", "till 4", first=3)), "S4", "gap")
        self.check({"read again": Read("reader", 2, "web 1")}, "S4", "in place of 1")

    def test_changed_bytes_are_detected(self):
        self.check({"end": None, "advice": None, "swap b": None}, "S5", "bytes in b")
        self.check({"advice": Advised("b", SNAPSHOT, None)}, "S5", "bytes in b")
        self.check({"read lost": Read("reader", 2, "web 1")}, "S5", "reader got")

    def test_a_misreported_outcome_or_a_crash_is_detected(self):
        self.check({"exit": Exited("till", 0, False)}, "S6", "code 0")
        self.check({"other": Outcome("web 1", "refused")}, "S6", "refused")
        self.check({"end": Ended(-11, "", True)}, "S6", "code -11")

    def test_a_client_or_reader_that_misses_a_loss_notification_is_detected(self):
        self.check({"client told": None}, "S7", "till was not told")
        self.check({"reader told": None, "read again": Read("reader", 3, "till 4")}, "S7", "reader was not told")

    def test_a_duplicate_or_false_loss_notification_is_detected(self):
        self.check({"in flight": Warned("till")}, "S7", "till was told")
        self.check({"late": Warned("web")}, "S7", "web was told")

    def test_only_an_adoption_may_stop_a_reader_that_lost_nothing(self):
        self.check({"read lost": None}, "S7", "reader was told")
        self.check({"read lost": None, "back": WentBack(SNAPSHOT, is_adopted=True)})

    def test_a_hint_that_discards_the_last_copy_of_a_message_is_detected(self):
        self.check({"advice": Advised("b", OLD, None)}, "S7", "only b has")
        self.check({"advice": Advised("b", OLD, [1])}, "S7", "only b has")

    def test_wrongly_stopped_nodes_and_misdirected_messages_are_detected(self):
        self.check({"end": Ended(12, "aneld: replace this folder", False)}, "S7", "true history")
        self.check({"stranger": Beside(output("till 5"))}, "S7", "not of the ring")


if __name__ == "__main__":
    unittest.main()
