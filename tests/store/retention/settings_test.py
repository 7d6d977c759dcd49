"""The ledger stores its format, rotation, retention and compression settings. Nodes obey them, and `anel settings`
changes them."""

import json
import pathlib
import re
import shutil
import tempfile

from tests.support.process import BINARIES, Ring, main, push_text, wait_until
from tests.support.reading import ReadingTest, change, numbered, run
from tests.support.signing import SigningTest

LARGE = 30_000 * b"an order "


def warnings(ring, node=0):
    return "\n".join(ring.status(node)["warnings"])


class Settings(ReadingTest):
    def test_the_settings_in_the_ledger_override_those_of_a_node(self):
        ring = Ring(BINARIES, nodes=3, http=True)
        ring.nodes[0].environment.update(ANEL_FORMAT="jsonl", ANEL_RETENTION_DAYS="1y")
        ring.nodes[2].environment.update(ANEL_FORMAT="classic", ANEL_RETENTION_BYTES="64k")
        others, ring.nodes = ring.nodes[1:], ring.nodes[:1]
        self.enterContext(ring).wait_healthy()
        for _ in range(3):
            self.run_ok("send", "--nodes", ring.address(0), "-", input=LARGE)
            self.run_ok("rotate", "--nodes", ring.address(0))
        ring.nodes += others
        for node in others:
            node.start()
        ring.wait_healthy()
        push_text(ring, 2, "last")
        self.assertEqual([json.loads(line)["sequence"] for line in self.run_ok("read", ring.data).splitlines()], [1, 2, 3, 4])

        command = f"anel settings {ring.data} --retention-bytes 64KiB"
        self.assertEqual(warnings(ring, 0) + warnings(ring, 1), "")
        code, shown, _ = run("status", "--nodes", ring.addresses())
        self.assertEqual(code, 1)
        self.assertIn(b"\noutput: jsonl, a new file at 1GiB or every 1d, retention 365d, not compressed\n", shown)
        for text in shown.decode(), ring.log_tail(2, lines=100):
            self.assertIn(command + "\n", text)
            self.assertIn("ANEL_FORMAT=classic, but the ledger has jsonl", text)
        metrics = ring.metrics(2)
        self.assertEqual([metrics[f"anel_{name}"] for name in ("retention_bytes", "retention_seconds", "rotation_seconds")],
                         [0, 365 * 86400, 86400])

        code, _, said = run(*command.split()[1:])
        self.assertEqual(code, 1)
        self.assertRegex(said, "nothing was changed.* up to 3 messages.* --yes")
        self.assertIn(b"retention 365d,", self.run_ok("settings", ring.data))
        self.assertNotIn(b"restart", self.run_ok(*command.split()[1:], "--yes"))
        wait_until(lambda: self.run_ok("read", ring.data, "--raw") == b"last\n", "the running nodes follow")
        wait_until(lambda: ring.metrics(1)["anel_rotation_bytes"] == 8192, "the metrics show the new rotation")
        self.assertEqual(warnings(ring, 1), "")

    def test_running_nodes_apply_a_new_rotation_size_and_period(self):
        ring = self.filled(0)
        self.run_ok("settings", ring.data, "--output-bytes", "1", "--output-seconds-min", "0")
        wait_until(lambda: push_text(ring, 0, "more") and ring.file(1).exists(), "a full file ends")
        self.run_ok("settings", ring.data, "--output-bytes", "0", "--output-seconds", "1")
        output = pathlib.Path(ring.data, "output.txt")
        wait_until(lambda: output.stat().st_size == 0, "the period ends the file, without another message")

    def test_retention_keeps_an_oversized_file_that_predates_the_limit(self):
        ring = self.filled(0)
        ring.write([LARGE])
        ring.stop()
        # These are the settings that nodes find if they have not followed a limit that was set in time.
        other = self.filled(0, ANEL_RETENTION_BYTES="100k")
        shutil.copy(pathlib.Path(other.data, ".anel", "settings"), pathlib.Path(ring.data, ".anel"))
        ring.start()
        ring.wait_healthy()
        push_text(ring, 0, "last")
        wait_until(lambda: "output.000001.txt exceeds the retention limit" in warnings(ring), "the status names the file")
        code, _, said = run("prune", ring.data)
        self.assertEqual((code, "run anel prune --retention-bytes 102400" in said), (1, True), said)
        self.assertTrue(ring.file(1).exists())
        self.run_ok("settings", ring.data, "--retention-bytes", "99k", "--yes")
        wait_until(lambda: not ring.file(1).exists() and warnings(ring) == "", "the file is removed")

    def test_a_retention_limit_enables_rotation(self):
        ring = self.filled(0)

        def rotation(*flags):
            in_force = json.loads(self.run_ok("settings", ring.data, "--json", *flags))
            return in_force["output_bytes"], in_force["output_seconds"], in_force["output_seconds_min"]
        self.assertEqual(rotation("--compress", "zstd"), (256 * 2**20, 0, 10))
        self.assertEqual(rotation("--output-seconds", "1m"), (0, 60, 10))
        self.assertEqual(rotation("--output-seconds", "0", "--retention-bytes", "8M"), (2**20, 0, 0))
        self.assertEqual(rotation("--output-bytes", "500", "--retention-days", "30d"), (500, 86400, 0))
        self.assert_fails(run("settings", ring.data, "--output-seconds", "25h"), 2, "needs a new file each day")
        self.assert_fails(run("settings", ring.data, "--retention-days", "6m"), 2, "invalid retention_days.*must be")
        self.assert_fails(run("settings", ring.data, "--output-seconds", "1M"), 2, "invalid output_seconds.*must be")
        self.assertEqual(rotation("--retention-bytes", "0", "--retention-days", "0"), (500, 0, 10))

    def test_a_new_retention_limit_counts_the_unrotated_output(self):
        ring = self.filled(0)
        ring.write([LARGE])
        code, out, _ = run("settings", ring.data, "--retention-bytes", "100k", "--json")
        self.assertEqual((code, json.loads(out)["messages_due"], json.loads(out)["changed"]), (1, 3, False))

    def test_the_hints_of_a_new_retention_limit_free_the_space(self):
        ring = self.filled(0)
        ring.write([LARGE])
        self.assertIn("all of output.txt after its next rotation", run("settings", ring.data, "--retention-bytes", "100k")[2])
        said = self.run_ok("settings", ring.data, "--retention-bytes", "100k", "--yes").decode()
        self.assertNotIn("will now remove", said)
        self.run_ok(*re.search("up to 3 messages.* now, run anel (rotate .*)", said)[1].split())
        wait_until(lambda: not ring.file(1).exists(), "the file is removed")

        self.run_ok("settings", ring.data, "--retention-bytes", "0")
        ring.write([LARGE])
        self.run_ok("rotate", ring.data)
        wait_until(lambda: b"would remove" in run("prune", ring.data, "--retention-bytes", "100k", "--dry-run")[1], "a checkpoint")
        self.run_ok("read", ring.data, "--reader", "done")
        ring.stop()
        said = self.run_ok("settings", ring.data, "--retention-bytes", "100k", "--yes").decode()
        self.assertIn(b"done", self.run_ok(*re.search("see anel (reader list .*)", said)[1].split()))
        self.run_ok(*re.search("when a node starts.* run anel (prune .*)", said)[1].split())
        self.assertFalse(ring.file(2).exists())

    def test_a_new_retention_limit_counts_adopted_text(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "output.txt").write_bytes(LARGE + b"\n")
        self.run_ok("repair", "--adopt", folder)
        code, _, said = run("settings", folder, "--retention-bytes", "100k")
        self.assertEqual(code, 1)
        self.assertIn(f"{len(LARGE) + 1} bytes of adopted text", said)

    def test_a_new_retention_limit_counts_an_index_that_is_not_yet_written(self):
        ring = self.filled(0)
        ring.write([LARGE])
        for _ in range(100):
            push_text(ring, 0, "x")
        blocks = -(-pathlib.Path(ring.data, "output.txt").stat().st_size // 4096)
        self.assertEqual(run("settings", ring.data, "--retention-bytes", 4096 * (blocks + 1))[0], 1)

    def test_a_backup_keeps_settings_and_permissions_and_passes_verify(self):
        ring = self.filled(1, ANEL_RETENTION_DAYS="30")
        ring.file(1).chmod(0o600)
        pathlib.Path(ring.data).chmod(0o750)
        backup = pathlib.Path(ring.folder, "backup")
        self.run_ok("backup", ring.data, backup)
        self.assertEqual([path.stat().st_mode & 0o007 for path in (backup, backup / ring.file(1).name)], [0, 0])
        self.assertRegex(self.run_ok("verify", backup), b"anel repair --adopt .*\nnot audited.*\nclean")
        ring.restore(backup)
        self.assertIn(b"retention 30d", self.run_ok("settings", ring.data))
        self.assertNotIn(b"backup", self.run_ok("verify", ring.data))

    def test_damaged_settings_cause_a_warning_but_stop_no_node(self):
        ring = self.filled(1, ANEL_RETENTION_DAYS="30")
        stored = pathlib.Path(ring.data, ".anel", "settings")
        ring.stop()
        stored.write_bytes(b"retention_days = 3\n")
        ring.start()
        wait_until(lambda: "settings is damaged" in warnings(ring), "the status names the file")
        stored.unlink()
        wait_until(lambda: "--retention-days 30" in warnings(ring), "the status has the command")


class Warnings(SigningTest):
    def test_the_status_reports_a_stalled_signer_and_damaged_text(self):
        ring = self.filled(1)
        self.sign(ring.data)
        self.run_ok("read", ring.data, "--reader", "nightly", "--count", 0)
        ring.write(numbered(9, 9))
        change(ring.file(1), b"message 3", b"massage 3")
        self.assertEqual(run("read", ring.feed(0))[0], 1)
        wait_until(lambda: "sequences 3 to 4 cannot be read" in warnings(ring), "the status names the damage")
        wait_until(lambda: "signer has stopped or is slow, so messages after 8" in warnings(ring), "the status names the signer")
        self.assertNotIn("nightly", warnings(ring))
        self.sign(ring.data)
        change(ring.file(1), b"massage 3", b"message 3")
        wait_until(lambda: warnings(ring) == "", "both are over")


if __name__ == "__main__":
    main()
