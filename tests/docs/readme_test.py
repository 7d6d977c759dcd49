"""Runs what the README tells people to run, so that it cannot rot."""

import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import tempfile
import unittest

from common import BINARIES, TIMEOUT, REPOSITORY, need_default_ports, wait_healthy, wait_until

LONG_TIMEOUT = ["--timeout", str(TIMEOUT)]  # for `anel status`


def blocks(name, language):
    """The code blocks of one language in a document of the repository."""
    text = (REPOSITORY / name).read_text(encoding="utf-8")
    return re.findall(rf"^```{language}\n(.*?)^```", text, re.MULTILINE | re.DOTALL)


def commands(name):
    """Every command of the shell blocks, without its comment."""
    for block in blocks(name, "sh"):
        for line in block.replace("\\\n", " ").splitlines():
            words = shlex.split(line, comments=True)
            if words:
                yield words


class Ring:
    """The ring that the README's commands speak to: `anel up` on the default ports."""

    def __enter__(self):
        need_default_ports()
        self.folder = tempfile.TemporaryDirectory()
        self.process = subprocess.Popen([BINARIES / "anel", "up", "--nodes", "5", "--clients", "0", "--quiet",
                                         self.folder.name], stdout=subprocess.DEVNULL)
        try:
            wait_healthy()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.send_signal(signal.SIGINT)
        self.code = self.process.wait(30)
        self.folder.cleanup()

    def output(self):
        return (pathlib.Path(self.folder.name) / "output.txt").read_text(encoding="utf-8")


class Readme(unittest.TestCase):
    def run_anel(self, words, **options):
        done = subprocess.run([BINARIES / words[0], *words[1:]], capture_output=True, text=True, timeout=60,
                              check=False, **options)
        self.assertEqual(done.returncode, 0, f"{words}: {done.stdout}{done.stderr}")
        return done.stdout

    def test_dev_up_shows_a_growing_file_and_ends_cleanly(self):
        self.assertIn(["./dev", "up"], list(commands("README.md")))
        need_default_ports()
        folder = self.enterContext(tempfile.TemporaryDirectory())
        screen = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "screen")
        message = re.compile(r"Container \d \nMensagem: client \d time: \d+ - message: \d+\n")
        with screen.open("wb") as file, \
                subprocess.Popen(["./dev", "up", folder], cwd=REPOSITORY, stdout=file, stderr=file) as up:
            try:
                wait_until(lambda: up.poll() is not None or message.search(screen.read_text()), "a round is shown")
            finally:
                up.send_signal(signal.SIGINT)
        self.assertEqual(up.returncode, 0, screen.read_text())
        self.assertRegex(screen.read_text(), r"rounds?,")
        self.run_anel(["anel", "verify", folder])

    def test_each_tier_of_the_tests_is_named_and_exists(self):
        tiers = [words[2:] for words in commands("README.md") if words[:2] == ["./dev", "test"]]
        self.assertEqual(tiers, [[], ["full"], ["release"]])
        told = subprocess.run(["./dev", "test", "--help"], cwd=REPOSITORY, capture_output=True, text=True, check=True)
        self.assertRegex(told.stdout, r"(?s)\./dev test full.*\./dev test release")

    def test_the_compose_file_that_it_names_is_there(self):
        compose = [words for words in commands("README.md") if words[:2] == ["docker", "compose"]]
        self.assertIn(["docker", "compose", "up", "--build"], compose)
        default = re.search(r"(?m)^COMPOSE_FILE=(.*)", (REPOSITORY / ".env").read_text(encoding="utf-8"))[1]
        for words in compose:
            self.assertTrue((REPOSITORY / (words[3] if words[2] == "-f" else default)).is_file())

    def test_nodes_that_are_started_by_hand_form_a_ring(self):
        need_default_ports()
        nodes = [words for words in commands("README.md") if words[0] == "aneld"]
        with tempfile.TemporaryDirectory() as folder:
            os.mkdir(os.path.join(folder, "shared_data"))
            started = []
            try:
                for port, words in enumerate(nodes, 5000):
                    started.append(subprocess.Popen([BINARIES / words[0], *words[1:]], cwd=folder, stderr=subprocess.DEVNULL))
                    wait_healthy(f"127.0.0.1:5000..{port}")
                status = json.loads(self.run_anel(["anel", "status", "--json", *LONG_TIMEOUT, "--nodes", "127.0.0.1:5000"]))
                self.assertEqual(status["nodes"][0]["status"]["members"], list(range(len(nodes))))
            finally:
                for node in started:
                    node.terminate()
            self.assertEqual([node.wait(30) for node in started], [0, 0])

    def test_the_commands_and_the_three_lines_of_python_work(self):
        told = [words for words in commands("README.md") if words[0] == "anel" and not {"up", "$n"} & set(words)]
        self.assertGreaterEqual({words[1] for words in told}, {"send", "read", "watch", "status", "verify"})
        with Ring() as ring:
            for block in blocks("README.md", "python"):
                done = subprocess.run(["/usr/bin/python3", "-c", block], capture_output=True, text=True, timeout=60,
                                      check=True)
                self.assertRegex(done.stdout, r"^OK \d+\n$")
            for words in told:
                words = [ring.folder.name if word == "shared_data" else word for word in words]
                elsewhere = {"/backups/monday": "copy", "/srv/rows": "rows"}
                words = [os.path.join(ring.folder.name, elsewhere[word]) if word in elsewhere else word for word in words]
                if words[1] == "watch":
                    words.append("--until-end")
                if words[1] == "status":
                    words += LONG_TIMEOUT
                if words[1] == "repair":
                    words.append("--dry-run")  # the ring runs
                words = words[:words.index("<")] if "<" in words else words
                self.run_anel(words, cwd=ring.folder.name, input="from standard input\n",
                              env=os.environ | {"XDG_STATE_HOME": ring.folder.name})
            self.assertEqual(ring.output().count("Mensagem: hello, ring\n"), 2)
            self.assertEqual(ring.output().count("Mensagem: from standard input\n"), 1)
        self.assertEqual(ring.code, 0)

    def test_three_lines_send_a_message_get_its_number_and_read_it_back(self):
        with Ring() as ring:
            environment = {**os.environ, "PATH": f"{BINARIES}:{os.environ['PATH']}", "ANEL_DATA": ring.folder.name}
            for name, expected in (("README.md", "1\nhello, ring\n"), ("README.pt-BR.md", "2\nolá, anel\n")):
                trip, = (block for block in blocks(name, "sh") if "$n" in block)
                printed = subprocess.check_output(["sh", "-ec", trip], env=environment, timeout=TIMEOUT)
                self.assertEqual(printed.decode(), expected)

    def test_dev_installs_what_the_clients_of_other_languages_need(self):
        """Or the tests would pass over them without a word."""
        wanted = {word for words in commands("docs/CLIENTS.md") if words[0] == "apt-get" for word in words[2:]}
        installed = subprocess.check_output(["./dev", "packages", "languages", "test", "full"], cwd=REPOSITORY, text=True)
        self.assertGreater(len(wanted), 10)
        self.assertEqual(wanted - set(installed.split()), set())

    def test_both_languages_tell_the_same_commands(self):
        english, portuguese = ([words[:2] for words in commands(name)] for name in ("README.md", "README.pt-BR.md"))
        self.assertEqual(english, portuguese)


if __name__ == "__main__":
    os.environ.pop("ANEL_NODES", None)
    os.environ["ANEL_SILENCE_MS"] = "600000"  # a busy machine causes no view change
    unittest.main()
