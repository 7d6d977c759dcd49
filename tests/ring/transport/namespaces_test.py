"""Runs nodes in their own network, mount or PID namespaces, as containers do. Needs root."""

import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

from tests.support.process import ANELD, BINARIES, TIMEOUT, Ring, enter_namespaces, free_ports, main, push_text, wait_until
from tests.support.readers import ANEL
from tests.support.reading import FORMATS, ReadingTest, exported, lines, numbered, payload_of


class Namespaces(unittest.TestCase):
    def test_an_isolated_node_does_not_take_over_from_the_running_node(self):
        # The lone node may be silent for two timeouts before the other one rightly takes the ring.
        with Ring(BINARIES, nodes=2, settings={"ANEL_TOKEN_TIMEOUT_MS": "2000"}) as ring:
            ring.wait_healthy()
            ring.nodes[1].stop()
            push_text(ring, 0, "alone")
            ring.wait_healthy([0])
            epoch = ring.status(0)["epoch"]
            ring.nodes[1].command = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$0"', ANELD]
            with open(ring.nodes[1].log, encoding="utf-8") as log:
                log.seek(0, os.SEEK_END)
                ring.nodes[1].start()
                wait_until(lambda: "not part of a ring" in log.read(), "the new node says that it has no ring")
            push_text(ring, 0, "still served")
            self.assertEqual(ring.status(0)["epoch"], epoch)

    def test_a_node_running_as_pid_1_exits_with_0_after_sigterm(self):
        with Ring(BINARIES, nodes=1) as ring:
            node = ring.nodes[0]
            node.kill()
            node.command = ["unshare", "--pid", "--mount-proc", "--fork", "--kill-child", ANELD]
            node.start()
            ring.wait_healthy()
            with open(f"/proc/{node.pid}/task/{node.pid}/children", encoding="ascii") as file:
                os.kill(int(file.read().split()[0]), signal.SIGTERM)
            self.assertEqual(node.process.wait(TIMEOUT), 0)

    def test_doctor_and_read_report_a_separately_mounted_output_file(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="anel-mount-"))
        output = pathlib.Path(folder, "output.txt")
        output.touch()
        subprocess.run(["mount", "--bind", output, output], check=True)
        self.addCleanup(subprocess.run, ["umount", output], check=True)

        def run(*words):
            return subprocess.run([ANEL, *words], capture_output=True, text=True, timeout=TIMEOUT, check=False)
        doctor = run("doctor", "--port", str(free_ports(1)[0]), folder)
        self.assertRegex(doctor.stdout, f"(?m)^fail +volume .*{output} is a separate mount.*the whole folder {folder}")
        self.assertEqual(doctor.returncode, 3)
        self.assertIn(f"{output} is a separate mount", run("read", output).stderr)

    def test_a_key_mounted_in_one_node_enables_authentication(self):
        with Ring(BINARIES, nodes=2, feeds=True) as ring:
            ring.wait_healthy()
            self.assertEqual(ring.nodes[0].stop(), 0)
            ring.anel_key("new", "alice")
            ring.wait_needs_keys(1)  # or the port may close only after the next step has found it open
            public = shutil.move(os.path.join(ring.data, ".anel", "clients", "alice.key"), ring.folder)
            os.rmdir(os.path.join(ring.data, ".anel", "clients"))
            ring.wait_needs_no_keys(1)
            mounted = ("mount -t tmpfs none /run && mkdir -p ${2%/*} && touch $2 && mount --bind $1 $2 && shift 2 && "
                       'exec "$@"')
            with_secret = ["unshare", "--mount", "sh", "-c", mounted, "sh", public, "/run/secrets/anel_clients/alice.key"]
            ring.nodes[0].command = [*with_secret, ANELD]
            ring.nodes[0].start()
            ring.wait_needs_keys(1)
            alice = ("--nodes", f"127.0.0.1:{ring.nodes[0].port}", "--key", ring.key_file("alice"), "hello")
            ring.wait_send_prints('"durable":1', *alice)

            def inside(*arguments):
                done = subprocess.run([*with_secret, os.path.join(ring.binaries, "anel"), *arguments], cwd=ring.folder,
                                      env=ring.nodes[0].environment, capture_output=True, text=True, check=False)
                return done.stdout + done.stderr
            self.assertIn("alice  push", inside("key", "list"))
            self.assertIn("is a secret", inside("key", "remove", "alice"))
            self.assertNotIn("first key", inside("key", "new", "bob"))
            self.assertEqual(inside("key", "remove", "bob"), "")
            pathlib.Path(public).write_bytes(b"")
            self.assertIn("only 0 of 1 can be used", inside("doctor"))
            self.assertIn("alice has no key", inside("key", "remove", "alice"))
            ring.wait_send_prints("this key is not authorized", *alice)
            ring.wait_needs_keys(0)

    def test_the_key_of_the_ring_can_be_a_mounted_secret(self):
        with Ring(BINARIES, nodes=1, feeds=True) as ring:
            ring.wait_healthy()
            self.assertEqual(ring.nodes[0].stop(), 0)
            ring.anel_key("new", "alice")
            own = os.path.join(ring.data, ".anel", "server.key_secret")
            os.mkdir(secrets := os.path.join(ring.folder, "secrets"))
            secret = shutil.move(own, secrets)
            mounted = 'mount -t tmpfs none /run && mount --mkdir --bind --read-only $1 $2 && shift 2 && exec "$@"'
            with_secret = ["unshare", "--mount", "sh", "-c", mounted, "sh", secrets, "/run/secrets/anel_ring"]
            ring.nodes[0].command = [*with_secret, ANELD]
            ring.nodes[0].start()
            ring.wait_served("alice")
            for mode, warned in (0o440, False), (0o644, True):
                os.chmod(secret, mode)
                told = subprocess.run([*with_secret, os.path.join(ring.binaries, "anel"), "doctor"], check=False,
                                      env=ring.nodes[0].environment, capture_output=True, text=True).stdout
                self.assertEqual("secret key" in told, warned, told)
            self.assertFalse(os.path.exists(own))

    def test_the_status_page_token_can_be_a_mounted_secret(self):
        ring = Ring(BINARIES, nodes=1, settings={"ANEL_READ_ACCESS": "restricted"}, http=True)
        token = pathlib.Path(ring.folder, "secrets", "token")
        token.parent.mkdir()
        token.write_text("too short\n")
        mounted = 'mount -t tmpfs none /run && mount --mkdir --bind --read-only $1 $2 && shift 2 && exec "$@"'
        ring.nodes[0].command = ["unshare", "--mount", "sh", "-c", mounted, "sh", token.parent, "/run/secrets/anel_http", ANELD]
        with ring:
            self.assertEqual(ring.nodes[0].process.wait(TIMEOUT), 2)
            self.assertIn("anel_http/token must have at least 32", ring.log_tail(0))
            token.write_text("s" * 32 + "\n")
            ring.start()
            ring.wait_healthy()
            self.assertEqual([ring.get("/status", headers={"Authorization": f"Bearer {letter * 32}"})[0] for letter in "st"], [200, 401])


class ReadOnly(ReadingTest):
    def test_readers_need_neither_a_node_nor_write_permission(self):
        for output_format in FORMATS:
            ring = self.filled(2, output_format)
            mounted = os.path.join(ring.folder, "mounted")
            subprocess.run(["mount", "--mkdir", "--bind", "--read-only", ring.data, mounted], check=True)
            self.addCleanup(subprocess.run, ["umount", mounted], check=True)
            self.assertRaises(OSError, pathlib.Path(mounted, "new").touch)
            watch = self.start("watch", mounted, "--raw", "--sequence", "14..16")
            self.assertEqual(watch.stdout.readline(), b"message 14\n")
            ring.write(numbered(15, 16))
            self.assertEqual((watch.stdout.read(), watch.wait(TIMEOUT)), (lines(numbered(15, 16)), 0))
            ring.nodes[0].kill()
            self.assertEqual(self.run_ok("read", mounted, "--raw", "--since", "-1d"), lines(numbered(1, 16)))
            self.run_ok("export", mounted, ring.rows)
            self.assertEqual(list(map(payload_of, exported(ring.rows))), numbered(1, 12))
            self.run_ok("verify", mounted)
            self.run_ok("backup", mounted, os.path.join(ring.folder, "backup"))


if __name__ == "__main__":
    enter_namespaces("--mount")
    main()
