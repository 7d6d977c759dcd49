"""Messages come back byte for byte as they were sent, through every read path and in both output formats."""

from tests.support.process import BINARIES, Ring, main
from tests.support.reading import FORMATS, SingleNodeRing, json_rows
from tests.support.round_trip import SHORT_FILES, RoundTrip, payloads, texts


class ByteForByte(RoundTrip):
    def test_real_files_and_random_bytes_round_trip_across_rotations_and_kills(self):
        messages = payloads()
        for output_format in FORMATS:
            settings = SHORT_FILES | {"ANEL_FORMAT": output_format}
            with self.subTest(output_format), Ring(BINARIES, 3, settings=settings, feeds=True) as ring:
                ring.wait_healthy()
                watches = [self.follow(ring, where, messages) for where in (ring.data, ",".join(ring.feeds()))]
                self.push_through_kills(ring, messages, [ring.nodes[:1], ring.nodes, ring.nodes[1:2]])
                for check in watches:
                    check()
                self.run_ok("rotate", "--nodes", ring.addresses())
                self.check_all_read_paths(ring.data, ring.feed(0), messages)

    def test_option_z_copies_messages_from_one_ring_to_another(self):
        sent = b"".join(text + b"\0" for text in texts() + [bytes(range(1, 256)) * 2000])
        with SingleNodeRing("classic") as first, SingleNodeRing("jsonl") as second:
            self.run_ok("send", "--nodes", first.addresses(), "-z", "-", input=sent)
            reader = self.start("read", first.feed(0), "-z")
            self.run_ok("send", "--nodes", second.addresses(), "-z", "-", stdin=reader.stdout)
            self.assert_same(self.run_ok("read", second.feed(0), "-z").split(b"\0"), sent.split(b"\0"), "-z")

    def test_a_client_id_with_arbitrary_bytes_round_trips_and_can_be_filtered_on(self):
        with SingleNodeRing("jsonl") as ring:
            for client_id in b'a "b\\', b"\xff\n":
                self.run_ok("send", "--nodes", ring.addresses(), "--id", client_id.decode(errors="surrogateescape"), "x")
            rows = json_rows(self.run_ok("read", ring.data, "--json"))
            self.assertEqual((rows[0]["client"], rows[1]["client_base64"]), ('a "b\\', "/wo="))
            self.assertEqual(json_rows(self.run_on_sources(ring, "--json", "--client", "\udcff*")[1]), rows[1:])


if __name__ == "__main__":
    main()
