"""Messages, `anel send` and `anel status` have exactly the fields in docs/reference/json.md. Other commands print valid JSON."""

import base64
import collections
import json
import pathlib
import re
import shutil
import signal
import subprocess
import unittest

from tests.docs.common import BINARIES, REPOSITORY, TIMEOUT, free_port_ranges, free_ports, wait_until
from tests.support.ring import Ring, output_bytes  # after common, which says where it is

PAGE = (REPOSITORY / "docs" / "reference" / "json.md").read_text(encoding="utf-8")
SECTIONS = dict(re.findall(r"^### (.*)\n((?s:.*?))(?=^##|\Z)", PAGE, re.MULTILINE))
STATUS = "The status of a node"
UNSTABLE = None  # in place of a section, for output whose fields the page does not promise
# Only a ring on several machines prints these, so it is enough that the source has them.
ON_SEVERAL_MACHINES = {(STATUS, name) for name in ("copies", "copies_wanted", "folder_round", "unreached")}
PLAIN_TYPES = {"string": (str,), "enum": (str,), "integer": (int,), "number": (int, float), "boolean": (bool,), "any object": (dict,)}

Field = collections.namedtuple("Field", "section path type meaning")


def linked(text):
    """The section to which the first link of a text leads; none: there is no link."""
    link = re.search(r"\]\(#(.*?)\)", text)
    return link and next(title for title in SECTIONS if title.lower().replace(" ", "-") == link[1])


def fields_of(section):
    """The fields of a section by their paths."""
    fields = {}
    for names, kind, meaning in re.findall(r"^\| (`.*`) \| (.*) \| (.*) \|$", SECTIONS[section], re.MULTILINE):
        fields |= {path: Field(section, path, kind, meaning) for path in re.findall(r"`(.*?)`", names)}
    return fields


def run(*arguments, **options):
    words = [word if isinstance(word, bytes) else str(word) for word in arguments]
    return subprocess.run([BINARIES / "anel", *words], capture_output=True, timeout=TIMEOUT, check=False, **options)


class Printed(unittest.TestCase):
    def setUp(self):
        self.seen = set()  # (section, path)

    def check_object(self, value, section, prefix=""):
        self.assertIsInstance(value, dict, f"{section}: {prefix}")
        fields = {path.removeprefix(prefix): field for path, field in fields_of(section).items()
                  if path.startswith(prefix) and "." not in path.removeprefix(prefix)}
        required = {name for name, field in fields.items() if not field.type.endswith(", optional")}
        self.assertEqual(value.keys() - fields.keys(), set(), f"{section}: {prefix} the page lacks these")
        self.assertEqual(required - value.keys(), set(), f"{section}: {prefix} these were not printed")
        for name, member in value.items():
            field = fields[name]
            self.seen.add((field.section, field.path))
            self.check_value(member, field, field.type.removesuffix(", optional"))

    def check_value(self, value, field, kind):
        if kind == "internal" or (value is None and kind.endswith(" or null")):
            return
        if kind.startswith("array of "):
            self.assertIsInstance(value, list, field)
            for element in value:
                self.check_value(element, field, kind.removeprefix("array of ").removesuffix("s"))
        elif linked(kind):
            self.check_object(value, linked(kind))
        elif kind == "object":
            self.check_object(value, field.section, field.path + "[].")
        else:
            self.assertIn(type(value), PLAIN_TYPES[kind.removesuffix(" or null")], field)
            if kind == "enum":
                self.assertIn(f"`{value}`", SECTIONS[field.section], field)

    def parse(self, text):
        def exact(digits):
            self.assertLess(abs(int(digits)), 2**53, text)
            return int(digits)
        return json.loads(text, parse_int=exact)

    def check(self, section, text):
        value = self.parse(text)
        self.assertIsInstance(value, dict)
        if section is not UNSTABLE:
            self.check_object(value, section)
        return value

    def run_ok(self, *arguments, code=0):
        done = run(*arguments, cwd=self.folder)
        if code is not None:
            self.assertEqual(done.returncode, code, (arguments, done.stdout, done.stderr))
        return done.stdout

    def one(self, section, *arguments, code=0):
        """The command prints one object of this section, and nothing else."""
        return self.check(section, self.run_ok(*arguments, "--json", code=code))

    def lines(self, section, text):
        self.assertTrue(text, section)
        for line in text.splitlines():
            self.check(section, line)

    def start(self, *arguments):
        command = [BINARIES / "anel", *map(str, arguments), "--json"]
        process = self.enterContext(subprocess.Popen(command, bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                     stderr=subprocess.PIPE, cwd=self.folder))
        self.addCleanup(process.kill)
        return process

    def send(self, *arguments, code=0):
        return self.one("anel send", "send", *self.nodes, *arguments, code=code)

    def test_the_documented_json_fields_match_the_printed_ones(self):
        settings = {"ANEL_FORMAT": "jsonl", "ANEL_MESSAGE_BYTES": "1024"}
        self.ring = self.enterContext(Ring(BINARIES, nodes=1, settings=settings, http=True))
        self.folder, self.data = pathlib.Path(self.ring.folder), self.ring.data
        self.nodes = ("--nodes", self.ring.addresses(), "--timeout", TIMEOUT)
        self.ring.wait_healthy()
        self.send_and_read()
        self.ask_for_status()
        self.sign_and_prove()
        self.damage_a_copy()
        self.lose_a_message()
        self.run_a_ring_of_the_format_classic()
        self.list_keys()

        on_page = {(field.section, field.path) for section in SECTIONS for field in fields_of(section).values()}
        self.assertEqual(on_page - self.seen, ON_SEVERAL_MACHINES, "the page has fields that nothing has printed")

    def send_and_read(self):
        self.send("one", '{"two":2}')
        self.send("--id", b"\xff", b"\xfe")
        text, binary = self.send("x" * 2000, b"\xfe" * 2000, code=1)["refused"]
        self.assertEqual((text["message"], base64.b64decode(binary["message_base64"])), ("x" * 2000, b"\xfe" * 2000))
        (self.folder / "app.log").write_text("a line\n")
        self.send("--id", "resumed", "--resume", "--state", "resumed.state", "--file", "app.log")
        follower = self.start("send", *self.nodes, "--id", "follower", "--state", "f.state", "--follow", "app.log")
        wait_until(lambda: b'"follower"' in output_bytes(self.data), "the line is sent")
        follower.send_signal(signal.SIGINT)
        self.check("anel send", follower.communicate(timeout=TIMEOUT)[0])

        self.lines("A line of the format jsonl", output_bytes(self.data))
        rows = "anel read and anel watch"
        self.lines(rows, self.run_ok("read", self.data, "--json", "--reader", "billing", "--exec", "cat"))
        self.lines(rows, self.run_ok("watch", self.data, "--json", "--from", "start", "--count", 3, "--show-cursor"))
        self.one(UNSTABLE, "read", self.data, "--position")
        self.one(UNSTABLE, "reader", "list", self.data)

    def ask_for_status(self):
        wait_until(lambda: self.check(STATUS, self.ring.get("/status")[2])["readers"], "the node knows the reader")
        self.one("anel status", "status", *self.nodes)
        self.one("anel status", "status", "--nodes", f"127.0.0.1:{free_ports(1)[0]}", "--timeout", 0.01, code=4)
        self.one(UNSTABLE, "status", self.data, *self.nodes, "--page")
        self.check("anel status", self.start("status", *self.nodes, "--watch").stdout.readline())
        with Ring(BINARIES, nodes=1) as other:
            other.wait_healthy()
            both = f"{self.ring.addresses()},{other.addresses()}"
            self.one("anel status", "status", "--nodes", both, "--timeout", TIMEOUT, code=1)
        self.one(UNSTABLE, "doctor", self.data, "--port", self.ring.nodes[0].port, code=None)
        self.one(UNSTABLE, "doctor", self.data, "--file-system", code=None)

    def sign_and_prove(self):
        self.one(UNSTABLE, "sign", "--new-key", "example.com/log", "--signing-key", "signing.key")
        sign = ("sign", self.data, "--signing-key", "signing.key", "--heads", "heads", "--until-end", "--unnamed")
        self.one(UNSTABLE, *sign)
        shutil.copy(self.folder / "heads" / "checkpoint", self.folder / "old.head")
        self.send("three")
        self.one(UNSTABLE, *sign)
        for chosen, older in ((1, self.data), ()), ((self.data,), ("--from", "old.head")):
            proof = self.one(UNSTABLE, "prove", *chosen, *older, "--heads", "heads")["proof"]
            for text, code in (proof, 0), (proof.replace("example.com", "example.org"), 1):
                (self.folder / "proof").write_text(text, encoding="utf-8")
                self.one(UNSTABLE, "verify", "--proof", "proof", *older, "--public-key", "signing.key.pub",
                         code=code)

    def damage_a_copy(self):
        signed = ("--heads", "heads", "--public-key", "signing.key.pub")
        self.one(UNSTABLE, "verify", self.data)
        self.one(UNSTABLE, "verify", self.data, *signed)
        self.one(UNSTABLE, "backup", self.data, "damaged")
        (self.folder / "excerpt").mkdir()
        (self.folder / "excerpt" / "output.000001.txt").write_bytes(output_bytes(self.data).split(b"\n", 1)[1])
        self.one(UNSTABLE, "verify", "excerpt", *signed, code=1)
        output = self.folder / "damaged" / "output.txt"
        output.write_bytes(output.read_bytes().replace(b'"two"', b'"owt"'))
        self.one(UNSTABLE, "verify", "damaged", *signed, code=1)
        self.one(UNSTABLE, "restore", "damaged", "restored", "--accept-loss")
        self.one(UNSTABLE, "repair", "damaged", "--dry-run", code=1)
        self.one(UNSTABLE, "repair", "damaged", "--adopt", "--accept-loss")

    def lose_a_message(self):
        self.run_ok("backup", self.data, "backup")
        sender = self.start("send", *self.nodes, "-")
        for line in b"gone", b"gone too":  # the second goes out when the first is acked
            sender.stdin.write(line + b"\n")
            wait_until(lambda: b'"%s"' % line in output_bytes(self.data), "the line is written")
        self.ring.restore(self.folder / "backup")
        self.assertRegex(sender.stderr.readline(), b"^lost: ")
        self.check("anel send", sender.communicate(timeout=TIMEOUT)[0])

    def run_a_ring_of_the_format_classic(self):
        port = free_port_ranges(1, 2)[0]
        ring = self.start("up", "classic", "--nodes", 1, "--clients", 0, "--base-port", port, "--http-base-port", 0, "--pull-port", 0)
        self.nodes = ("--nodes", f"127.0.0.1:{port}", "--timeout", TIMEOUT)
        self.send(*["x" * 1000] * 100, b"\xfe")
        self.run_ok("rotate", *self.nodes)
        self.send("after the rotation")
        self.lines("anel read and anel watch", self.run_ok("read", "classic", "--json", "-n", 3))
        self.lines(UNSTABLE, self.run_ok("export", "classic", "rows", "--json"))
        self.lines("anel read and anel watch", (self.folder / "rows" / "output.000001.jsonl").read_bytes())
        self.one(UNSTABLE, "settings", "classic")
        self.one(UNSTABLE, "settings", "classic", "--retention-bytes", "64K", code=1)
        wait_until(lambda: self.one(UNSTABLE, "prune", "classic", "--retention-bytes", "64K", code=None)["removed"],
                   "the rotated file is removed")
        ring.send_signal(signal.SIGINT)
        shutil.rmtree(self.check(UNSTABLE, ring.communicate(timeout=TIMEOUT)[0])["logs"])

    def list_keys(self):
        self.run_ok("key", "new", "plain", "classic")
        self.run_ok("key", "new", "limited", "classic", "--rate", 100000)
        self.one(UNSTABLE, "key", "list", "classic")
        for action in ("key", "new", "third"), ("key", "remove", "plain"), ("reader", "remove", "billing"):
            done = run(*action, "classic", "--json", cwd=self.folder)
            self.assertEqual((done.returncode, done.stdout), (2, b""))
            self.assertIn(b"--json applies only to", done.stderr)


class Page(unittest.TestCase):
    def test_the_documented_fields_for_a_ring_on_nats_match_the_source_code(self):
        source = (REPOSITORY / "programs/aneld/monitoring" / "report_text.cpp").read_text(encoding="utf-8")
        added = re.search(r"^void add_machines.*?^}", source, re.MULTILINE | re.DOTALL)[0]
        self.assertEqual({(STATUS, name) for name in re.findall(r"status\.(\w+)", added)}, ON_SEVERAL_MACHINES)


if __name__ == "__main__":
    unittest.main()
