"""A `jsonl` ledger stores JSON objects as objects, and every reader still gets each payload byte for byte."""

import json
import pathlib
import shutil

import anel
from tests.support.json_events import PAYLOADS, SANITIZED, STRINGS, VERBATIM
from tests.support.long_lines import joined_lines
from tests.support.process import main, wait_until
from tests.support.reading import FORMATS, SingleNodeRing, exported, json_rows, lines, payload_of
from tests.support.ring import output_bytes
from tests.support.signing import SigningTest

CLIENT = ',"timestamp":1,"json":{},'


class JsonEvents(SigningTest):
    def written(self, output_format="jsonl", **settings):
        """Each payload has its own round, so that a search cannot find it only because of its neighbors."""
        ring = self.enterContext(SingleNodeRing(output_format, **settings))
        for payload in PAYLOADS:
            ring.write([payload], CLIENT)
        return ring

    def test_objects_are_stored_as_objects_and_no_payload_changes_the_envelope(self):
        stored = output_bytes(self.written().data).decode().splitlines()
        envelope = ["sequence", "round", "time", "node", "client", "client_sequence", "timestamp"]
        for sequence, (line, payload) in enumerate(zip(stored, PAYLOADS, strict=True), 1):
            keys = [key.removesuffix("_base64") for key, _ in json.loads(line, object_pairs_hook=list)]
            members = ["json"] if payload in VERBATIM else ["message"] if payload in STRINGS else ["message", "json"]
            self.assertEqual(keys, envelope + members, payload)
            row = json.loads(line)
            self.assertEqual((row["sequence"], row["client"], row.get("json")),
                             (sequence, CLIENT, None if payload in STRINGS else SANITIZED.get(payload, json.loads(payload))))

    def test_all_readers_return_each_payload_byte_for_byte(self):
        ring = self.written()
        self.assert_reads(ring, [], PAYLOADS)
        for options in ["--json"], ["--json", "--show-cursor"]:
            self.assertEqual(list(map(payload_of, json_rows(self.run_on_sources(ring, *options)[1]))), PAYLOADS)
        with anel.Reader(ring.feed(0), start=1, follow=False) as reader:
            self.assertEqual([message.payload for message in reader], PAYLOADS)
        self.assertEqual(lines(joined_lines(ring)), lines(PAYLOADS))
        ring.rotate()
        for suffix in "jsonl", "csv":
            self.run_ok("export", ring.data, ring.rows, "--format", suffix)
            self.assertEqual(list(map(payload_of, exported(ring.rows, suffix))), PAYLOADS)

    def test_a_signed_excerpt_can_be_audited_and_read(self):
        ring, excerpt = self.written(), self.workdir / "excerpt"
        ring.rotate()
        self.sign(ring.data)
        self.run_ok("export", ring.data, excerpt, "--heads", self.heads)
        for folder, heads in (ring.data, self.heads), (excerpt, excerpt / "heads"):
            self.assert_passes(folder, heads, vouched=[(1, len(PAYLOADS))])
        self.assertEqual(self.run_ok("read", excerpt, "--raw"), lines(PAYLOADS))

    def test_search_finds_the_same_messages_as_in_classic_with_and_without_the_index(self):
        classic, ring = (self.written(one, ANEL_COMPRESS="zstd") for one in FORMATS)
        texts = ['"verb":"create"', '"verb": "create"', "José", "/home/quarterly", '"hi"', r'\"hi\"', "C:\\u", "São", "\u2028",
                 '"client":"admin"', '"json":{', '",\n\t"user', "sequence", "caio", r"tea\u0000"]
        searches = [["--grep", text] for text in texts]
        searches += [["--grep", "JOSÉ", "-i"], ["--grep", "quarterly", "-w"], ["--exclude", '"verb":']]
        for is_indexed in False, True:
            if is_indexed:
                ring.rotate()
                wait_until(pathlib.Path(ring.data, ".anel/words2/1").exists, "the archive has its index")
            for options in searches:
                wanted = self.run_ok("read", classic.data, "--raw", *options)
                self.assertTrue(wanted, options)
                self.assertEqual(self.run_on_sources(ring, "--raw", *options), (0, wanted, ""), options)

    def test_a_ledger_that_lost_its_header_keeps_storing_objects(self):
        for payload, loses_journal in (b"plain", False), (b"{}", True):
            ring = self.enterContext(SingleNodeRing("jsonl"))
            ring.write([payload])
            ring.rotate()
            ring.stop()
            pathlib.Path(ring.data, ".anel/ledger").unlink()
            if loses_journal:
                shutil.rmtree(pathlib.Path(ring.data, ".anel/journal"))
            self.run_ok("repair", "--adopt", "--accept-loss", ring.data)
            ring.start()
            ring.write([b'{"a":1}'])
            self.assertTrue(output_bytes(ring.data).endswith(b',"json":{"a":1}}\n'))


if __name__ == "__main__":
    main()
