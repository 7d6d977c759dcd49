"""In a ring on three machines, every machine returns exactly the same messages and cursors."""

import os

from tests.nats.cluster import NatsRing
from tests.support.process import BINARIES, main, wait_until
from tests.support.reading import FORMATS, lines, numbered, run
from tests.support.round_trip import SHORT_FILES, RoundTrip, payloads


class Reading(RoundTrip):
    def test_arbitrary_data_round_trips_on_each_machine_despite_kills(self):
        messages = payloads()
        for output_format in FORMATS:
            ring = NatsRing(BINARIES, settings=SHORT_FILES | {"ANEL_FORMAT": output_format}, feeds=True)
            feeds = ring.feeds()
            with self.subTest(output_format), ring:
                ring.wait_healthy()
                folders = [ring.data_of(node.id) for node in ring.nodes]
                watches = [self.follow(ring, where, messages) for where in (folders[1], ",".join(feeds))]
                self.push_through_kills(ring, messages, [ring.nodes[:1], ring.nodes, ring.nodes[1:2]])
                for check in watches:
                    check()
                self.run_ok("rotate", "--nodes", ring.addresses())
                ring.wait_same(len(messages))
                for folder, feed in zip(folders, feeds):
                    wait_until(lambda: run("export", folder, folder + ".rows")[::2] == (0, ""),
                               "the last file is rotated")
                    self.check_all_read_paths(folder, feed, messages)
                self.assertEqual(len({self.run_ok("read", folder, "--json", "--show-cursor") for folder in folders}), 1)

    def test_a_cursor_is_valid_on_every_machine(self):
        ring = NatsRing(BINARIES, feeds=True)
        feeds = ring.feeds()
        with ring:
            ring.wait_healthy()
            options = ["--raw", "--cursor-file", os.path.join(ring.folder, "cursor")]

            def send(first, last):
                self.run_ok("send", "--nodes", ring.addresses(), "-", input=lines(numbered(first, last)))
            send(1, 3)
            for sequence, feed in enumerate(feeds, 1):
                self.assertEqual(self.run_ok("watch", feed, *options, "--from", "start", "--count", 1),
                                 b"message %d\n" % sequence)
            ring.nodes[2].kill()
            send(4, 5)
            self.assertEqual(self.run_ok("watch", feeds[0], *options, "--count", 1), b"message 4\n")
            self.assert_fails(run("read", ring.data_of(2), *options), 1, "ends at sequence 3; .*others may have more")
            watch = self.start("watch", ring.data_of(2), *options, "--exec", "cat")
            ring.nodes[2].start()
            self.assertEqual(watch.stdout.readline(), b"message 5\n")


if __name__ == "__main__":
    main()
