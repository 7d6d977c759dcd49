"""Runs the commands in the README and the tutorials, and enforces a length limit on those pages."""

import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import unittest
import urllib.request

import zmq

from tests.docs import tutorial
from tests.docs.common import BINARIES, REPOSITORY, TIMEOUT, need_default_ports, wait_until


def text(name):
    return (REPOSITORY / name).read_text(encoding="utf-8")


def commands(name):
    """Every command of the shell blocks, without its comment."""
    for block in re.findall(r"^```sh\n(.*?)^```", text(name), re.MULTILINE | re.DOTALL):
        for line in block.replace("\\\n", " ").splitlines():
            words = shlex.split(line, comments=True)
            if words:
                yield words


def block(name, language):
    return re.search(rf"^```{language}\n(.*?)^```", text(name), re.MULTILINE | re.DOTALL)[1]


def without_numbers(lines):
    return re.sub(r"\d+", "_", lines)


class Readme(unittest.TestCase):
    def test_the_readme_has_at_most_900_words(self):
        self.assertLessEqual(len(text("README.md").split()), 900)

    def test_both_readmes_show_the_top_level_in_nine_lines(self):
        folders = {path.name for path in REPOSITORY.iterdir() if path.is_dir() and not path.name.startswith(".")}
        for name in "README.md", "README.pt-BR.md":
            shown = re.findall(r"(?m)^(\w+)/  +\w", text(name))
            self.assertEqual(len(shown), 9)
            self.assertLessEqual(set(shown), folders)
            self.assertLessEqual({folder for folder in folders if (REPOSITORY / folder / "CMakeLists.txt").exists()}, set(shown))

    def test_dev_up_works_as_the_readme_describes(self):
        self.assertIn(["./dev", "up"], list(commands("README.md")))
        need_default_ports()
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "shared_data")
        folder.mkdir()
        screen = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "screen")
        shown = without_numbers(block("README.md", "text"))
        # In any other build, `./dev up` would compile everything a second time.
        program = "./dev" if BINARIES == REPOSITORY / "build/release/bin" else BINARIES / "anel"
        with screen.open("wb") as file, \
                subprocess.Popen([program, "up", folder], cwd=REPOSITORY, stdout=file, stderr=file) as up:
            try:
                wait_until(lambda: up.poll() is not None or shown in without_numbers(screen.read_text()), "a round is shown")
                for name in "README.md", "README.pt-BR.md":
                    self.check_the_client(block(name, "python"), folder)
                self.check_the_options(folder)
                self.check_the_default_ports(screen)
            finally:
                up.send_signal(signal.SIGINT)
        self.assertEqual(up.returncode, 0, screen.read_text())
        self.assertRegex(screen.read_text(), r"rounds?,")
        self.assertEqual(re.findall(r"node \d: ([^,\n]*)", screen.read_text()), ["exit code 0"] * 5, screen.read_text())
        subprocess.run([BINARIES / "anel", "verify", folder], check=True)
        reset = re.search(r"`build/release/bin/(anel reset.*?)`", text("README.md"))[1]
        subprocess.run(f"{BINARIES}/{reset}", shell=True, cwd=folder.parent, check=True)
        self.assertEqual(os.listdir(folder), [])

    def check_the_client(self, program, folder):
        self.assertEqual(len(program.splitlines()), 5)
        printed = subprocess.check_output([sys.executable, "-I", "-c", program], text=True, timeout=TIMEOUT)
        sequence = re.fullmatch(r"OK (\d+)\n", printed)[1]
        stored = subprocess.check_output([BINARIES / "anel", "read", folder, "--sequence", sequence, "--raw"], text=True)
        self.assertEqual([re.search(r'send_string\("(.*)"', program)[1]], stored.splitlines())

    def check_the_options(self, folder):
        """Both READMEs and the guide send the same key, and its early time wins the vote."""
        answers = set()
        for name in "README.md", "README.pt-BR.md":
            client, line = re.findall(r"(?ms)^```python\n(.*?)^```", text(name))
            program = re.sub(r"socket\.send_string.*\n", line, client)
            answers.add(subprocess.check_output([sys.executable, "-I", "-c", program], text=True, timeout=TIMEOUT))
        store = re.search(r"(?s)import itertools.*?(?=```)", text("docs/guides/other-languages.md"))[0] + "print('OK', store('order-17', 'order 17 paid'))"
        answers.add(subprocess.check_output([sys.executable, "-I", "-c", store], text=True, timeout=TIMEOUT))
        self.assertRegex("".join(answers), r"\AOK \d+\n\Z")
        before, _ = (folder / "output.txt").read_text().split("Container 0 \nMensagem: order 17 paid\n")
        self.assertRegex(before, r"(#| time: [0-5] .*)\n\Z")

    def check_the_default_ports(self, screen):
        """From a folder that has no ledger."""
        def anel(*words):
            return subprocess.check_output([BINARIES / "anel", *words], cwd=screen.parent, text=True, timeout=TIMEOUT)
        anel("send", "from elsewhere")
        self.assertEqual(anel("watch", "--from", "start", "--grep", "elsewhere", "--count", "1", "--raw"), "from elsewhere\n")
        self.assertIn("127.0.0.1:5005", anel("status", "--healthy", "--timeout", "60"))
        page = re.search(r"status page: (.*)", screen.read_text())[1]
        address, token = page.split("?token=")
        self.assertIn(address, text("README.md"))
        picture = urllib.request.Request(address + "picture", headers={"Authorization": f"Bearer {token}"})
        with urllib.request.urlopen(picture, timeout=TIMEOUT) as answer:
            self.assertIn(b"Mensagem", answer.read())
        urllib.request.urlopen(page, timeout=TIMEOUT).close()
        with zmq.Context() as context, context.socket(zmq.PUSH) as socket:
            socket.linger = 0
            socket.connect("tcp://127.0.0.1:" + re.search(r"PUSH socket.*?port (\d+)", text("README.md"))[1])
            socket.send(b"pushed")
            wait_until(lambda: "Mensagem: pushed" in screen.read_text(), "the pushed message is shown")

    def test_the_client_guide_starts_with_the_client_of_the_readme(self):
        self.assertEqual(block("docs/guides/other-languages.md", r"\w+"), block("README.md", "python"))

    def test_the_readme_shows_the_measured_results(self):
        def figures(page, marker):
            """The first number in each cell of a generated block, and those in its sentences."""
            block = re.search(f"(?s)<!-- bench:{marker} -->(.*?)<!-- /bench", text(page))[1]
            return re.findall(r"(?:\| \**|for |por )(\d(?:[\d.,]*\d)?)", block)
        page = "docs/reference/performance.md"
        english = figures("README.md", "readme")
        self.assertGreater(len(english), 5)
        self.assertEqual(english, figures(page, "throughput") + figures(page, "pauses")[:2])
        self.assertEqual(english, [one.translate(str.maketrans(",.", ".,")) for one in figures("README.pt-BR.md", "readme")])

    def test_each_test_tier_is_mentioned_and_exists(self):
        self.assertIn(["./dev", "test"], list(commands("README.md")))
        tiers = [words[2:] for words in commands("CONTRIBUTING.md") if words[:2] == ["./dev", "test"]]
        self.assertEqual(tiers, [["full"], ["release"]])
        told = subprocess.run(["./dev", "test", "--help"], cwd=REPOSITORY, capture_output=True, text=True, check=True)
        self.assertRegex(told.stdout, r"(?s)\./dev test full.*\./dev test release")

    def test_the_referenced_compose_file_exists(self):
        self.assertIn(["docker", "compose", "up", "--build"], list(commands("README.md")))
        self.assertTrue((REPOSITORY / re.search(r"(?m)^COMPOSE_FILE=(.*)", text(".env"))[1]).is_file())

    def test_the_first_log_tutorial_prints_the_documented_output(self):
        """programs.package.debian does the same with the installed package."""
        tutorial.follow("first-log.md", ["bash"], cwd=self.enterContext(tempfile.TemporaryDirectory()),
                        env=os.environ | {"PATH": f"{BINARIES}:{os.environ['PATH']}"})

    def test_the_assignment_begins_with_a_mixed_up_file(self):
        _, program, shown = tutorial.steps("assignment.md")[0]
        printed = subprocess.check_output(["bash", "-ec", program], text=True, timeout=TIMEOUT)
        self.assertCountEqual(printed.splitlines(), shown.splitlines())
        self.assertRegex(printed, r"Container \d\nContainer \d\n")

    def test_the_assignment_tutorial_works_without_docker(self):
        need_default_ports()
        folder = self.enterContext(tempfile.TemporaryDirectory())
        environment = os.environ | {"PATH": f"{BINARIES}:{os.environ['PATH']}", "TMPDIR": folder}
        tutorial.follow("assignment.md#without-docker", ["bash"], cwd=folder, env=environment)
        self.assertEqual(os.listdir(folder), [])

    def test_the_source_map_matches_the_source_tree(self):
        named = set(re.findall(r"`((?:client|common|compose|docs|store|programs|ring|tests)/[\w/.]*)`", text("CONTRIBUTING.md")))
        self.assertEqual([path for path in named if not (REPOSITORY / path).exists()], [])
        for top in "ring", "store":
            named = set(re.findall(r"[`\[](\w+)[/`]", text(f"{top}/README.md")))
            self.assertEqual([path.name for path in (REPOSITORY / top).iterdir() if path.is_dir() and path.name not in named], [])

    def test_dev_installs_the_packages_for_the_clients_in_other_languages(self):
        """Or the tests would pass over them without a word."""
        wanted = {word for words in commands("client/example/README.md") if words[0] == "apt-get" for word in words[2:]}
        installed = subprocess.check_output(["./dev", "packages", "languages", "build", "test", "golang-go"], cwd=REPOSITORY, text=True)
        self.assertGreater(len(wanted), 10)
        self.assertEqual(wanted - set(installed.split()), set())

    def test_the_english_and_portuguese_readmes_have_the_same_commands_and_links(self):
        self.assertEqual(list(commands("README.md")), list(commands("README.pt-BR.md")))
        english, portuguese = (re.findall(r"\]\((?!README)(.*?)\)", text(name)) for name in ("README.md", "README.pt-BR.md"))
        self.assertEqual(english, [link.replace(".pt-BR", "").replace("comece-de-novo", "start-over") for link in portuguese])

    def test_the_translated_tutorials_match_the_english_ones(self):
        for page in "assignment", "exercises":
            english, portuguese = (re.findall(r"(?ms)^```.*?^```|\]\(\.\..*?\)", re.sub(r"  # .*", "", text(f"docs/start/{name}.md")))
                                   for name in (page, f"{page}.pt-BR"))
            self.assertGreater(len(english), 10)
            self.assertEqual(english, portuguese)


if __name__ == "__main__":
    os.environ.pop("ANEL_NODES", None)
    os.environ["ANEL_SILENCE_MS"] = "600000"  # a busy machine causes no view change
    unittest.main()
