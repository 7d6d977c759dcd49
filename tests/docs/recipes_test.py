"""Runs each recipe in docs/guides/log-files.md with the real program, while the sender and a node are killed.

The arguments name the classes to run. `./dev test full` unpacks the programs into build/tools, because installing them
would start them as services.
"""

import contextlib
import json
import os
import pathlib
import platform
import re
import shutil
import signal
import socket
import subprocess
import sys
import unittest

from tests.docs.common import BINARIES, REPOSITORY, TIMEOUT, wait_until
from tests.support.harness import enter_namespaces, skip_file  # after common, which says where they are
from tests.support.kubernetes import from_debian
from tests.support.ring import Ring
from tests.support.watched_process import Watched, reap

PAGE = (REPOSITORY / "docs" / "guides" / "log-files.md").read_text(encoding="utf-8")
TOOLS = REPOSITORY / "build" / "tools"
RELEASE = platform.freedesktop_os_release()["VERSION_CODENAME"]
LOCAL0 = "<134>app: "  # begins a syslog entry with the priority local0.info
LINES = 200  # in each step

# Writes what it is given to its log, and opens that again after SIGHUP.
APPLICATION = """
trap 'exec >>"$1"' HUP
exec 3>&1 >>"$1"
echo $$ >"$2"
while read -r line; do echo "$line"; echo >&3; done
"""


def program(name, *folders):
    found = shutil.which(name, path=":".join(f"{root}{folder}" for root in (TOOLS, "") for folder in folders))
    return found or skip_file(f"{name} is missing")


def libraries_in(root):
    return ":".join(map(str, [*root.glob("lib/*-linux-gnu"), *root.glob("usr/lib/*-linux-gnu")]))


def mount_empty(*folders):
    for folder in folders:
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "none", folder], check=True)


def datagrams_to(entrance, prefix):
    """Returns a function that sends lines to a Unix socket, and waits while the receiver's queue is full."""
    def produce(lines):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            for line in lines:
                sender.sendto(f"{prefix}{line}\n".encode(), str(entrance))
    return produce


class Recipe(unittest.TestCase):
    settings = {}  # of the nodes

    def setUp(self):
        self.ring = self.enterContext(Ring(BINARIES, nodes=2, settings=self.settings))
        self.ring.wait_healthy()
        self.folder = pathlib.Path(self.ring.folder)
        (self.folder / "app").mkdir(mode=0o755)
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("XDG_")} | {
            "PATH": f"{BINARIES}:{os.environ['PATH']}", "ANEL_NODES": self.ring.addresses(), "HOME": str(self.folder)}
        self.errors = self.folder / "errors"
        self.expected = []

    def blocks(self, heading):
        """Those of one recipe, with its paths in the folder of this test."""
        section = PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
        self.assertTrue(section.startswith("\n**"), "a recipe begins with its promise")
        return [re.sub(r"/var/log|/run|/srv", str(self.folder), block)
                for block in re.findall(r"^```\w*\n(.*?)^```", section, re.MULTILINE | re.DOTALL)]

    def start(self, *command, popen=subprocess.Popen, **options):
        """In a process group of its own, which ends with the test."""
        with self.errors.open("ab") as errors:
            started = popen(command, env=self.environment, start_new_session=True, bufsize=0,
                            **{"stdout": subprocess.DEVNULL, "stderr": errors} | options)
        self.enterContext(started)
        self.addCleanup(self.kill, started)
        return started

    @staticmethod
    def kill(started):
        if started.returncode is None:
            started.kill()
            with contextlib.suppress(ProcessLookupError):
                os.killpg(started.pid, signal.SIGKILL)
            reap(started)

    def new_lines(self):
        lines = [f"order {len(self.expected) + number}" for number in range(LINES)]
        self.expected += lines
        return lines

    def orders(self):
        return [found[0].decode() for message in self.ring.output().messages if (found := re.search(rb"order \d+", message))]

    def wait_for(self, count):
        wait_until(lambda: len(self.orders()) >= count or self.errors.read_text(), f"{count} lines are in the ledger")
        self.assertEqual(self.errors.read_text(), "")

    def wait_until_unlocked(self):
        """A sender in a pipeline may outlive its shell for a moment."""
        for lock in self.folder.glob(".local/state/anel/*.lock"):
            subprocess.run(["flock", lock, "true"], check=True, timeout=TIMEOUT)

    def prove(self, command, produce, rotate=lambda: None):
        produce(self.new_lines())
        for node in self.ring.nodes:
            sender = self.start("bash", "-c", command, popen=Watched)
            self.wait_for(len(self.expected))
            rotate()
            produce(self.new_lines())
            node.kill()
            self.wait_for(len(self.expected))
            produce(self.new_lines())
            self.kill(sender)
            self.wait_until_unlocked()
            node.start()
            produce(self.new_lines())
            rotate()
            produce(self.new_lines())
        self.start("bash", "-c", command, popen=Watched)
        self.wait_for(len(self.expected))
        self.assertEqual(self.orders(), self.expected)

    def logrotate(self, log_name):
        """@return a function that rotates the log as the page says"""
        logrotate = program("logrotate", "/usr/sbin")
        settings = self.folder / "logrotate.conf"
        settings.write_text(self.blocks("A log file")[1].replace("app.log", log_name))
        settings.chmod(0o644)
        return lambda: subprocess.run([logrotate, "--force", "--state", self.folder / "logrotate.status", settings],
                                      check=True, timeout=TIMEOUT)


class LogFile(Recipe):
    def test_a_log_is_shipped_completely_while_logrotate_renames_and_compresses_it(self):
        application = self.start("bash", "-c", APPLICATION, "app", self.folder / "app" / "app.log", self.folder / "app.pid",
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE)

        def produce(lines):
            application.stdin.write("".join(line + "\n" for line in lines).encode())
            for _ in lines:
                application.stdout.read(1)
        self.prove(self.blocks("A log file")[0], produce, self.logrotate("app.log"))
        self.assertTrue((self.folder / "app" / "app.log.4.gz").exists())


class Syslog(Recipe):
    """Each `start` method returns a function that logs lines."""

    def start_rsyslog(self, action, name="app", rsyslogd=None):
        rsyslogd = rsyslogd or pathlib.Path(program("rsyslogd", "/usr/sbin"))
        entrance, settings = self.folder / f"{name}.socket", self.folder / f"{name}.conf"
        modules, = rsyslogd.parents[1].glob("lib/*/rsyslog")
        settings.write_text(f'module(load="imuxsock" SysSock.Name="{entrance}")\n{action}')
        self.start(rsyslogd, "-n", "-f", settings, "-i", self.folder / f"{name}.pid", "-M", modules)
        wait_until(entrance.exists, "rsyslog listens")
        return datagrams_to(entrance, LOCAL0)

    def start_syslog_ng(self, destination, name="app"):
        root = from_debian(f"syslog-ng-{RELEASE}", RELEASE, "syslog-ng-core", "^libivykis0", "libnet1", "libwrap0", "libjson-c5",
                           "^libglib2.0-0", "^libpcre3$|^libpcre2-8-0$")
        entrance, modules = self.folder / f"{name}.socket", next(root.rglob("libaffile.so")).parent
        (self.folder / f"{name}.conf").write_text(f'@version: current\nsource s_src {{ unix-dgram("{entrance}"); }};\n{destination}')
        files = (f"--{option}={self.folder}/{name}.{suffix}"
                 for option, suffix in [("cfgfile", "conf"), ("pidfile", "pid"), ("control", "control"), ("persist-file", "persist")])
        self.start("env", f"LD_LIBRARY_PATH={libraries_in(root)}:{modules.parent}", root / "usr/sbin/syslog-ng", "--foreground",
                   "--no-caps", f"--module-path={modules}", *files)
        wait_until(entrance.exists, "syslog-ng listens")
        return datagrams_to(entrance, LOCAL0)

    def prove_with_rotation(self, command, log_lines):
        log = pathlib.Path(command.split()[-1])
        rotate = self.logrotate(log.name)

        def produce(lines):
            log_lines(lines)
            wait_until(lambda: any(path.exists() and lines[-1] in path.read_text() for path in (log, log.with_name(f"{log.name}.1"))),
                       "the daemon has written the lines")

        def rotate_and_wait():
            rotate()
            held = pathlib.Path("/proc", (self.folder / "app.pid").read_text().strip(), "fd")
            wait_until(lambda: f"{log.name}.1" not in subprocess.run(["ls", "-l", held], capture_output=True, text=True, check=False).stdout,
                       "the daemon has closed the old file")
        self.prove(command, produce, rotate_and_wait)


class Rsyslog(Syslog):
    def test_the_log_file_of_rsyslog_is_shipped_completely(self):
        action, command = self.blocks("rsyslog")
        self.prove_with_rotation(command, self.start_rsyslog(action))


class SyslogNg(Syslog):
    def test_the_log_file_of_syslog_ng_is_shipped_completely_with_one_message_for_each_entry(self):
        destination, command = self.blocks("syslog-ng")
        log_lines = self.start_syslog_ng(destination)
        self.prove_with_rotation(command, log_lines)
        log_lines(["error\n  at main"])
        wait_until(lambda: b"error" in self.ring.output().messages[-1], "the stack trace is stored")
        event = json.loads(self.ring.output().messages[-1].replace(b"\\\\", b"\\"))
        self.assertEqual(event["MESSAGE"], "error\n  at main")
        self.assertRegex(event["ISODATE"], r"^\d{4}-")


class Logging(Recipe):
    def test_a_record_is_stored_once_its_logging_call_returns(self):
        self.environment["PYTHONPATH"] = str(REPOSITORY / "client" / "python")
        loop = "for line in open(0):\n    logging.info(line.strip())\n    print(line, end='', flush=True)\n"
        for node in self.ring.nodes:
            application = self.start(sys.executable, "-c", self.blocks("Python's logging")[0] + loop,
                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            before = len(self.orders())
            lines = [f"order {node.id}{number:04}" for number in range(LINES)]
            application.stdin.write("".join(line + "\n" for line in lines).encode())
            returned = [application.stdout.readline() for _ in range(10)]
            node.kill()
            returned += [application.stdout.readline() for _ in range(10)]
            self.kill(application)
            returned += application.stdout.readlines()
            node.start()
            self.ring.wait_healthy()
            # This takes a round, so the last record is written by now if it ever is.
            self.assertEqual(self.ring.anel("send", "a later message").returncode, 0)
            self.assertIn(self.orders()[before:], (lines[:len(returned)], lines[:len(returned) + 1]))


class ChildProcess(Recipe):
    def test_a_child_sender_answers_each_line_while_nodes_are_killed(self):
        child = self.start("bash", "-c", self.blocks("A child process")[0], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        for node in self.ring.nodes:
            for number, line in enumerate(self.new_lines()[:20], len(self.expected) - LINES):
                child.stdin.write(f"{line}\n".encode())
                if number % LINES == 10:
                    node.kill()
                self.assertRegex(child.stdout.readline(), rb"\A(\d+|stored)\n\Z")
            node.start()
        child.stdin.close()
        self.assertEqual((child.wait(TIMEOUT), self.orders()), (0, self.expected[:20] + self.expected[LINES:LINES + 20]))


class SystemDaemons(Recipe):
    """These daemons have fixed paths, so they run in a mount namespace with an empty /run."""

    @classmethod
    def setUpClass(cls):
        enter_namespaces("--mount")
        mount_empty("/run")

    def start_journald(self):
        """Returns a function that logs lines."""
        journald = program("systemd-journald", "/usr/lib/systemd", "/lib/systemd")
        mount_empty("/var/log", "/etc/systemd")
        (self.folder / "machine-id").write_text("0123456789abcdef0123456789abcdef\n")
        subprocess.run(["mount", "--bind", self.folder / "machine-id", "/etc/machine-id"], check=True)
        no_rate_limit = re.search(r"`(RateLimit.*?)`", PAGE)[1]
        pathlib.Path("/etc/systemd/journald.conf").write_text(f"[Journal]\nReadKMsg=no\nAudit=\n{no_rate_limit}\n")
        self.start(journald, stderr=subprocess.DEVNULL)
        wait_until(lambda: list(pathlib.Path("/run/log/journal").glob("*/system.journal")), "journald has a file")
        return datagrams_to("/run/systemd/journal/socket", "SYSLOG_IDENTIFIER=app\nMESSAGE=")

    def start_cron(self):
        cron = program("cron", "/usr/sbin")
        # It must see no job of this machine, and no rules for logins.
        mount_empty("/var/spool", *filter(os.path.isdir, ["/etc/cron.d"]), "/etc/pam.d")
        if os.path.exists("/etc/crontab"):
            subprocess.run(["mount", "--bind", os.devnull, "/etc/crontab"], check=True)
        pathlib.Path("/etc/pam.d/cron").write_text(
            "".join(f"{step} required pam_permit.so\n" for step in ("auth", "account", "session")))
        table = pathlib.Path("/var/spool/cron/crontabs/root")
        table.parent.mkdir(parents=True)
        table.write_text("".join(f"{name}={self.environment[name]}\n" for name in ("PATH", "ANEL_NODES", "HOME"))
                         + self.blocks("A cron job")[0])
        table.chmod(0o600)
        self.start(cron, "-f")


class Journald(SystemDaemons):
    def test_the_journald_entries_of_one_program_are_stored(self):
        self.prove(self.blocks("journald")[0], self.start_journald())


class Cron(SystemDaemons):
    """It takes up to two minutes, because cron runs a job once a minute."""

    def test_a_killed_cron_job_resumes_a_minute_later(self):
        def produce():
            with open(self.folder / "orders.csv", "a", encoding="ascii") as file:
                file.writelines(line + "\n" for line in self.new_lines())
        for _ in range(2000):
            produce()
        self.start_cron()
        output, state = self.folder / "data" / "output.txt", self.folder / ".local" / "state" / "anel" / "orders.state"
        wait_until(lambda: output.stat().st_size > 0, "the job has begun", step=0.001)
        self.ring.nodes[0].kill()
        inode = f":{state.with_suffix('.state.lock').stat().st_ino} "
        for lock in pathlib.Path("/proc/locks").read_text(encoding="ascii").splitlines():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
                if inode in lock and bytes(self.folder) in pathlib.Path("/proc", lock.split()[4], "cmdline").read_bytes():
                    os.kill(int(lock.split()[4]), signal.SIGKILL)
        produce()
        wait_until(lambda: self.expected[-1].encode() in output.read_bytes()[-4096:], "the next job has sent all", step=0.5)
        self.assertEqual(self.orders(), self.expected)


class Docker(Recipe):
    """tests/compose/sidecars_test.sh runs this, with a Docker engine and an image."""

    def run_container(self, *options):
        """@return the recipes for it, and a function that lets it print lines"""
        name, fifo = f"anel_recipe_{os.getpid()}_{len(options)}", self.folder / "lines"
        os.mkfifo(fifo)
        fifo.chmod(0o666)
        pipe = self.enterContext(open(fifo, "r+b", buffering=0))
        self.addCleanup(subprocess.run, ["docker", "rm", "-f", name], stdout=subprocess.DEVNULL, check=False)
        subprocess.run(["docker", "run", "-d", "--name", name, "--network", "none", "--no-healthcheck", "-v", f"{fifo}:/lines",
                        "--log-driver", "json-file", *options, os.environ["ANEL_IMAGE"], "cat", "/lines"],
                       stdout=subprocess.DEVNULL, check=True)
        commands = [re.sub(r"(?<!--id )\bweb\b", name, block) for block in self.blocks("`docker logs`")]
        return commands, lambda lines: pipe.write("".join(line + "\n" for line in lines).encode())

    def test_the_output_of_docker_logs_is_shipped_completely(self):
        commands, produce = self.run_container()
        self.prove(commands[0], produce)

    @unittest.skipIf(os.geteuid() != 0, "only root can read the files of Docker")
    def test_the_log_files_of_a_container_are_shipped_across_rotations(self):
        commands, produce = self.run_container("--log-opt", "max-size=16k", "--log-opt", "max-file=20")
        state = self.folder / ".local" / "state" / "anel" / "web-json.state"
        first = self.start("bash", "-c", commands[1])  # before it, a rotated file is an old one
        wait_until(state.exists, "the sender has seen the log")
        self.kill(first)
        self.wait_until_unlocked()
        self.prove(commands[1], produce)
        self.assertEqual(json.loads(self.ring.output().messages[0].replace(b"\\\\", b"\\"))["log"], "order 0\n")


if __name__ == "__main__":
    unittest.main()
