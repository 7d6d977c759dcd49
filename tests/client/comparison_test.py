"""A producer compares what the ring has beyond its saved state, and never skips a message that the ring lacks."""

import random
import time
import unittest

import anel
from anel.producer_state import parse_state
from tests.support.harness import BINARIES, TIMEOUT
from tests.support.ring import Dealer, Ring, push_text


class Classic(unittest.TestCase):
    FORMAT = "classic"

    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, 1, settings={"ANEL_FORMAT": self.FORMAT}))
        self.ring.wait_healthy()
        self.state, self.name = None, "tea"

    def producer(self):
        return anel.Producer(self.ring.addresses(), self.name, state=self.state, save_state=self.save)

    def save(self, state):
        self.states, self.state = [self.state, state], state

    def crash_after(self, rows, saved, between=lambda number: None):
        """Sends the rows, but saves only the state after the first `saved`."""
        with self.producer() as producer:
            producer.resume(TIMEOUT)
            for number, row in enumerate(rows, 1):
                producer.post(number, row)
                producer.flush(TIMEOUT)
                between(number)
                if number == saved:
                    self.state = producer.progress().state

    def send(self, rows, page=1 << 30):
        with self.producer() as producer:
            for number in range(producer.resume(TIMEOUT) + 1, len(rows) + 1):
                producer.post(number, rows[number - 1], timeout=TIMEOUT)
                if number % page == 0 or number == len(rows):
                    producer.flush(TIMEOUT)
                    self.assertEqual(producer.progress().count, number)

    def stored(self):
        return [text for text in self.ring.anel("read", self.ring.data, "--raw").stdout.splitlines() if text.startswith("row")]

    def assert_differs(self, rows, number, page=1 << 30):
        """The error stays, even with other rows. Afterwards, this puts the earlier state back."""
        before = self.stored()
        for tried in rows, []:
            with self.assertRaisesRegex(anel.ResumeError, rf"state_stale: message {number} differs.*state_at\({number - 1}\)"):
                self.send(tried, page)
        self.assertEqual(self.stored(), before)
        self.state = self.states[-2]

    def test_any_changed_message_stops_the_producer_and_no_other_does(self):
        chance = random.Random(7)
        for turn in range(6):
            self.state, self.name = None, f"tea-{turn}"
            rows = [f"row {turn} {chance.choice('ab')}" for _ in range(8)]
            saved = chance.randrange(7)
            self.crash_after(rows, saved, lambda _: chance.random() < 0.5 and push_text(self.ring, 0, "other"))
            changed = chance.randrange(saved, 8)
            self.assert_differs([*rows[:changed], "row new", *rows[changed + 1:chance.randint(changed + 1, 8)]], changed + 1)
            before = self.stored()
            self.send([*rows, "row 9"], page=chance.randint(1, 9))
            self.assertEqual(self.stored(), [*before, "row 9"])
            self.assertEqual(parse_state(self.state).durable, 8)

    def test_the_error_names_the_way_on(self):
        self.crash_after(["row 1", "row 2", "row 3"], 1)
        self.assert_differs(["row 1", "row 2", "row new"], 3)
        self.state = anel.Producer.state_at(2)
        self.send(["row 1", "row 2", "row new"])
        self.assertEqual(self.stored(), ["row 1", "row 2", "row 3", "row new"])

    def test_a_sole_writer_s_messages_count_only_in_their_own_place(self):
        self.crash_after(["row 1", "row 2", "row 3", "row 4"], 1)
        self.assert_differs(["row 1", "row 3"], 2)

    def test_a_crash_during_the_comparison_goes_on_from_either_state(self):
        rows = [f"row {number}" for number in range(6)]
        self.crash_after(rows, 0)
        for saves in False, True, False:
            with self.producer() as producer:
                producer.post(number := producer.resume(TIMEOUT) + 1, rows[number - 1])
                producer.flush(TIMEOUT)
                self.state = producer.progress().state if saves else self.state
        self.assert_differs([*rows[:4], "row new"], 5)
        self.send([*rows, "row 6"])
        self.assertEqual(self.stored(), [*rows, "row 6"])

    def test_many_and_large_messages_are_compared_in_batches(self):
        rows = [f"row {number}" for number in range(50_000)] + ["row" + "\n\\é" * 200_000] * 6
        self.send(rows)
        self.assert_differs([*rows[:-1], rows[-1] + "x"], len(rows))
        self.send([*rows, "row last"])
        self.assertEqual(self.ring.anel("read", self.ring.data, "-c").stdout, f"{len(rows) + 1}\n")

    def test_pruned_messages_pass_and_the_others_are_still_compared(self):
        rows = [f"row {number} " + "x" * 40_000 for number in range(6)]
        self.crash_after(rows, 1, lambda number: number < 5 and self.ring.anel("rotate", self.ring.data).check_returncode())
        self.ring.stop()
        self.ring.anel("prune", self.ring.data, "--retention-bytes", "128KiB").check_returncode()
        self.ring.start()
        self.assertLess(len(self.stored()), 5)
        self.assert_differs([*rows[:5], "row new"], 6)
        self.send([*rows, "row last"], page=1)
        self.assertEqual(self.stored()[-2:], [rows[-1], "row last"])


class Jsonl(Classic):
    FORMAT = "jsonl"

    def test_erased_messages_pass_but_do_not_count_as_checked(self):
        rows = [f"row {number}" for number in range(1, 6)]
        self.crash_after(rows, 1)
        self.ring.anel("erase", self.ring.data, "--sequence", "2,5", "--reason", "test", "--yes").check_returncode()
        with self.assertRaisesRegex(anel.ResumeError, r"message 3 differs.*state_at\(1\)"):
            self.send(["row 1", "row a", "row b"])
        self.state = self.states[-2]
        self.send([*rows, "row 6"], page=1)
        self.assertEqual(self.stored(), ["row 1", "row 3", "row 4", "row 6"])

    def test_the_same_text_from_another_client_does_not_count(self):
        self.crash_after(["row 1", "row 2", "row 3"], 1, lambda _: push_text(self.ring, 0, "row new"))
        self.assert_differs(["row 1", "row new"], 2)

    def test_a_wrong_guess_takes_a_while_and_a_bad_request_is_rejected(self):
        self.crash_after(["row 1"], 0)
        with Dealer(self.ring, 0, "tea", 5) as dealer:
            begun = time.monotonic()
            dealer.send("compare", "tea", 0, 0, 0, 0, 0, [[0, b"guess"]])
            self.assertEqual(dealer.receive(), ["compared", "tea", 0, 0, 1, 1])
            self.assertGreaterEqual(time.monotonic() - begun, 0.2)
            for numbers in (0, 0, 1, 2, 1), (0, 2**63, 1, 1, 1), (0, 0, 1, 1):
                dealer.send("compare", "tea", *numbers, [[0, b"row 1"]])
                self.assertEqual(dealer.receive()[3], "malformed")


if __name__ == "__main__":
    unittest.main()
