"""Ordinary questions get right answers from every command: comparisons, local days and hours, and why nothing matches."""

import collections
import datetime
import json
import os
import pathlib
import re
import shlex
import time
import urllib.parse
import zoneinfo
from unittest import mock

from tests.nats.gray_faults import SteppedClock
from tests.support.process import main
from tests.support.reading import ReadingTest, SingleNodeRing, exported, json_rows, payload_of, run

EVENTS = [b'{"type":"view","patient":"p1","actor":{"id":"ana"},"cents":90000,"at":"2026-11-30","changes":[{"field":"phone"}]}',
          b'{"type":"refund","patient":"p2","actor":{"id":"rui"},"cents":"80000.00","at":"2026-12-01","a<b":1}',
          b'{"type":["view","refund"],"cents":null,"note":"=x"}']


class Questions(ReadingTest):
    def setUp(self):
        self.enterContext(mock.patch.dict(os.environ, TZ="UTC"))

    def start_ring(self, ring):
        self.ring = self.enterContext(ring)
        self.folder = pathlib.Path(self.ring.folder)

    def sign(self):
        key, heads = self.folder / "signing.key", self.folder / "heads"
        self.run_ok("sign", "--new-key", "clinic.example", "--signing-key", key)
        self.run_ok("sign", self.ring.data, "--signing-key", key, "--heads", heads, "--until-end", "--unnamed")
        return ["--heads", heads], ["--public-key", f"{key}.pub"]

    def on_page(self, *conditions):
        query = urllib.parse.urlencode([("limit", 99), *(("where", condition) for condition in conditions)])
        headers = {"Authorization": f"Bearer {self.ring.search_token()}"}
        return json.loads(self.ring.get(f"/search/results?{query}", headers=headers)[2])


class Conditions(Questions):
    def setUp(self):
        super().setUp()
        self.start_ring(SingleNodeRing("jsonl", http=True))
        self.ring.write(EVENTS[:2], "clinic/web")
        self.ring.write(EVENTS[2:], "007")
        self.ring.rotate()

    def test_comparisons_take_the_fields_of_events_and_of_the_ring(self):
        for where, expected in ((["cents>80000"], [0]), (["cents>=8e4", "cents<90000"], [1]), (["type!=view"], [1]),
                                (["at>=2026-12"], [1]), (["type=view", "type=refund", "type!=refund"], [0]), ([r"a\<b=1"], [1]),
                                ([r"note>\=w"], [2]), (["@sequence>1", "@sequence!=3"], [1]),
                                (["@sequence=01", "@sequence=3"], [0, 2]),
                                (["@sender=clinic", "cents<85000"], [1]), (["@client=7"], []), (["@day>2000", "@hour<24"], [0, 1, 2]),
                                (["@time>2000-01-01T00:00Z", "cents>a"], [])):
            self.assert_reads(self.ring, [f"--where={one}" for one in where], [EVENTS[index] for index in expected])
            self.assertEqual(self.on_page(*where)["count"], len(expected), where)

    def test_an_empty_answer_says_why_and_its_hint_finds_messages(self):
        heads, _ = self.sign()
        for number, (typed, meant) in enumerate((
                ("pateint=p1", "patient=p1"), ("Patient=p1", "patient=p1"), ("id=ana", "actor.id=ana"), ("actor=ana", "actor.id=ana"),
                ("type==view", "type=view"), ('type="view"', "type=view"), ("json.patient=p1", "patient=p1"),
                ("changes[].field=phone", "changes.field=phone"), ("$.changes[0].field=='phone'", "changes.field=phone"),
                ("cents=>5", "cents>=5"), ("cnets>5", "cents>5"), ("sender=clinic", "@sender=clinic"))):
            hint = re.escape(f"; did you mean --where {shlex.quote(meant)}?") + r"\n"
            for options in ["--raw"], ["--raw", "-n", 5]:
                code, printed, said = self.run_on_sources(self.ring, "--where", typed, *options)
                self.assertEqual((code, printed), (0, b""))
                self.assertRegex(said, rf"\Aanel read: .*{hint}\Z")
            self.assertNotEqual(self.run_ok("read", self.ring.data, "--where", meant), b"")
            self.assertRegex(run("export", self.ring.data, self.folder / f"rows{number}", "--where", typed)[2], hint)
            self.assertRegex(run("export", self.ring.data, self.folder / "report", *heads, "--where", typed)[2], hint)
            self.assertRegex(run("erase", self.ring.data, "--reason", "test", "--where", typed)[2], hint)
            self.assertRegex(self.on_page(typed)["hint"], re.escape(f"did you mean {meant}?"))
        for typed, said in ("patient=p9", r"\A\Z"), ("weight=1", "event has the field weight\n"), ("at>2026", "has a number"):
            self.assertRegex(self.run_on_sources(self.ring, "--where", typed)[2], said)

    def test_text_has_no_fields_and_a_hint_is_printable(self):
        self.ring.write([b'{"k\\u001bey":1}'])
        self.assertIn(r"k\x1bey", self.run_on_sources(self.ring, "--where", "key=1")[2])
        self.ring.write([b'[{"patient":"p1"}]', b"patient=p1"] * 500)
        self.assertIn("not JSON objects", self.run_on_sources(self.ring, "--where", "patient=p9")[2])

    def test_the_sample_has_the_newest_messages_of_the_chosen_senders(self):
        for event in b'{"old":"%s"}', b'{"new":"%s"}':
            for _ in range(4):
                self.ring.write([event % (b"x" * 3000)] * 120, "shop")
        self.assertEqual(self.run_on_sources(self.ring, "--where", "new=y"), (0, b"", ""))
        self.ring.write([b"text"] * 1000, "sshd")
        self.assertEqual(self.run_on_sources(self.ring, "--client", "shop", "--where", "new=y"), (0, b"", ""))

    def test_an_erasure_compares_whole_lines(self):
        long = json.dumps({"text": "x" * 2_500_000, "cents": 85000}).encode()
        self.run_ok("send", "--nodes", self.ring.addresses(), "--id", "app", "--resume", "--state", self.folder / "state", "-",
                    input=long + b"\n")
        self.assertIn("stored in pieces", self.run_on_sources(self.ring, "--where", "cents>80000")[2])
        year = json_rows(self.run_ok("read", self.ring.data, "--json", "--count", 1))[0]["time"][:4]
        erase = ["erase", self.ring.data, "--reason", "test", "--where", "cents>80000", "--yes"]
        self.assert_fails(run(*erase, "--during", "today"), 2, "every run selects the same")
        self.run_ok(*erase, "--during", "1969")
        self.run_ok(*erase, "--where", "@sequence>1", "--during", year)
        self.assert_reads(self.ring, ["--exclude", "erased"], EVENTS)


class Days(Questions):
    ZONE = "Europe/Lisbon"

    def write_around_the_end_of_summer_time(self, output_format):
        """Returns the local time of each message, which is also its text."""
        ring = SingleNodeRing(output_format, http=True)
        clock = SteppedClock(ring)
        start = datetime.datetime(2025, 10, 25, 21, 30, tzinfo=datetime.timezone.utc)
        times = [start + datetime.timedelta(hours=hours) for hours in (0, 1, 2, 3, 4, 4, 5, 13, 26, 27, 1610, 1611)]
        os.truncate(clock.file, int(time.time() - start.timestamp()))
        self.start_ring(ring)
        for moment in times:
            os.truncate(clock.file, int(time.time() - moment.timestamp()))
            ring.write([f"{moment.astimezone(zoneinfo.ZoneInfo(self.ZONE)):%F %H}".encode()])
        ring.rotate()
        os.environ["TZ"] = self.ZONE
        return self.run_ok("read", ring.data, "--raw").splitlines()

    def test_days_and_hours_are_those_of_the_caller(self):
        for output_format in "jsonl", "classic":
            texts = self.write_around_the_end_of_summer_time(output_format)
            for field, value_of in ("@day", lambda text: text[:10].decode()), ("@hour", lambda text: int(text[11:])):
                rows = json_rows(self.run_on_sources(self.ring, "--count-by", field, "--json")[1])
                counts = sorted(collections.Counter(map(value_of, texts)).items())
                self.assertEqual([(row["value"], row["messages"]) for row in rows], [(str(value), count) for value, count in counts])
                for value, _ in counts:
                    self.assert_reads(self.ring, ["--where", f"{field}>={value}"], [text for text in texts if value_of(text) >= value])
            for period in {text[:length] for text in texts for length in (4, 7, 10, 13)} | {b"2025-11"}:
                self.assert_reads(self.ring, ["--during", period.decode()], [text for text in texts if text.startswith(period)])
            os.environ["TZ"] = "XXX-0:00YYY,J298/22,J365"  # its clocks skip the hour that has the second message in UTC
            self.assert_reads(self.ring, ["--during", "2025-10-25 22"], [])

    def test_the_hint_for_a_range_of_times_works(self):
        texts = self.write_around_the_end_of_summer_time("jsonl")
        self.assert_fails(run("read", self.ring.data, "--since", "14:00-15:00"), 2, "--since 14:00 --until 15:00")
        said = run("read", self.ring.data, "--since", "2025-10-26 02:00-11:00")[2]
        self.assert_reads(self.ring, shlex.split(re.search("use (.*), and", said)[1]), texts[6:8])

    def test_a_report_verifies_in_any_zone_and_an_export_keeps_to_its_own(self):
        texts = self.write_around_the_end_of_summer_time("jsonl")
        heads, key = self.sign()
        report, export = self.folder / "report", ["export", self.ring.data, self.ring.rows, "--where", "@hour=0"]
        self.run_ok("export", self.ring.data, report, *heads, "--during", "2025-10", "--csv", "@day,@hour")
        self.assertEqual((report / "rows.csv").read_bytes().splitlines()[1:],
                         [b'"%s",%d' % (text[:10], int(text[11:])) for text in texts[:10]])
        self.run_ok(*export)
        self.assertEqual(list(map(payload_of, exported(self.ring.rows))), [text for text in texts if text.endswith(b" 00")])
        os.environ["TZ"] = "Asia/Tokyo"
        self.assert_fails(run(*export), 2, f"use TZ={self.ZONE} instead of TZ=Asia/Tokyo")
        self.run_ok(*export, env=os.environ | {"TZ": f":/usr/share/zoneinfo/{self.ZONE}"})
        zone = report / "zone"
        zone.write_bytes(b"\xef\xbb\xbf" + zone.read_bytes().replace(b"\n", b"\r\n"))
        self.assertIn(b"in UTC+00:00 and UTC+01:00", self.run_ok("verify", report, *key))
        zone.unlink()
        self.assertRegex(run("verify", report, *key)[2], "row 1 .*zone is changed or missing")

        os.environ["TZ"] = "UTC"  # 3.0 wrote such a report in every zone, and without that file
        self.run_ok("export", self.ring.data, earlier := self.folder / "earlier", *heads, "--csv", "@day")
        (earlier / "zone").unlink()
        self.run_ok("verify", earlier, *key, env=os.environ | {"TZ": self.ZONE})


if __name__ == "__main__":
    main()
