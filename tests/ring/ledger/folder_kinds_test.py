"""What each command answers for each kind of data folder."""

import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from tests.compatibility.scenario import THIS_BOOT, Workplace
from tests.support.process import ANELD, free_ports, main, wait_until
from tests.support.readers import ANEL

# A cell has the exit code, `!` if the command says that the folder is moved or unfinished, and `*` if it has changed the
# folder. `restored` is a replica from `anel restore --replica`, and `partial` is an interrupted backup.
ANSWERS = """
empty live replica restored backup moved unfinished partial mirror excerpt earlier
0*    0*   12      12       12     12!   12!        12!     12     12      11      | aneld
2     0    0       0        0      0!    0!         0!      2      0       1       | read data
2     0*   0*      0*       1      0!*   1!         1!      2      1       1       | read data --reader newcomer
2     0    0       0        0      0!    0!         1!      2      2       2       | verify data
2     0    0       0        0      0!    0!         0!      2      2       1       | export data exported
2     0*   0*      0*       1      0!*   1!         1!      2      1       1       | sign data
2     0    0       0        0      0!    0!         0!      2      0       1       | prove 2 data --heads heads --timeout 0.01
2     0    0       0        0      0!    0!         0!      2      2       1       | key list data
0*    0*   2       2        2      2!    2!         2!      2      2       1       | key new carol data --out carol.key
2     0*   2       2        2      2!    2!         2!      2      2       1       | key remove bob data
2     0    0       0        0      0!    0!         0!      2      2       1       | reader list data
2     0*   0*      0*       2      0!*   2!         2!      2      2       1       | reader remove auditor data
2     0    0       0        0      0!    0!         0!      2      2       1       | settings data
2     0*   0*      0*       2      2!    2!         2!      2      2       1       | settings data --retention-bytes 1G
1     1    1       1        2      2!    2!         2!      2      2       1       | rotate data --timeout 0.01
2     1    2       2        2      2!    2!         2!      2      2       1       | erase data --sequence 1 --reason why
2     0    0       0        0      0!    2!         2!      2      2       1       | prune data --retention-bytes 1G
2     0    0       0        0      0!    2!         2!      2      2       1       | prune data --retention-bytes 1G --dry-run
2     0    0       1        1      0!    2!         1!      2      2       1       | repair data
2     0    0       1        1      0!    2!         1!      2      2       1       | repair data --dry-run
2     0    0       1        1      0!    2!         1!      2      2       1       | repair data --from backup
2     0    0       1        1      0!    2!         1!      2      2       1       | repair data --from backup --dry-run
2     0    2       2        0*     0*    2!         0!*     2      0*      0*      | repair data --adopt
2     0    2       2        0      0     2!         0!      2      0       0       | repair data --adopt --dry-run
2     0*   0       0        0      0!    2!         2!      2      2       1       | backup data copied
2     0*   0*      0*       0      0!*   2!         2!      2      2       1       | backup data copied --update
0*    2    2       2        0*     2     2          0*      2      2       1       | backup backup data --update
2     2    2       2        0      2     0          2       2      2       1       | restore data back
0*    0*   2       2        2      2     0*         2       2      2       2       | restore backup data --yes
2     0*   0*      0*       0*     2!    2!         2!      2      2       1       | migrate data a b
0     1    2       2        1      1     1          1       2      1       1       | reset data
0     0*   2       2        0*     0*    0*         0*      2      0*      0*      | reset data --yes
"""
OPTIONS = {"sign data": " --signing-key signing.key --heads heads --until-end"}
# The second command of each pair only says what the first one would do.
DRY_RUNS = [(command, command + " --dry-run") for command in
            ("repair data", "repair data --adopt", "repair data --from backup", "prune data --retention-bytes 1G")]


def replace_data(place, name):
    shutil.rmtree(place.path / "data")
    shutil.copytree(place.path / name, place.path / "data")


def make_empty(place):
    shutil.rmtree(place.path / "data")
    (place.path / "data").mkdir()


def make_replica(place):
    (place.path / "data/.anel/replica").touch()


def make_restored(place):
    make_empty(place)
    place.run("restore backup data --replica")


def make_unfinished(place):
    replace_data(place, "backup")
    (place.path / "data/.unfinished").write_text("restore\n")


def make_partial(place):
    replace_data(place, "backup")
    (place.path / "data/.anel/backup").unlink()
    (place.path / "data/.unfinished").write_text("backup\n")


def make_mirror(place):
    with subprocess.Popen([ANEL, "mirror", "data", "mirrored"], cwd=place.path) as mirror:
        try:
            wait_until((place.path / "mirrored/output.txt").exists, "the mirror has begun")
        finally:
            mirror.terminate()
    replace_data(place, "mirrored")


def make_excerpt(place):
    shutil.rmtree(place.path / "data/.anel")
    (place.path / "data/output.txt").unlink()


def make_earlier(place):
    (place.path / "old").mkdir()
    Workplace(place.path / "old").unpack("jsonl", release="1.3")
    replace_data(place, "old/data")


KINDS = {"empty": make_empty, "live": lambda place: None, "replica": make_replica, "restored": make_restored,
         "backup": lambda place: replace_data(place, "backup"), "moved": lambda place: place.run("migrate data for-a"),
         "unfinished": make_unfinished, "partial": make_partial, "mirror": make_mirror, "excerpt": make_excerpt,
         "earlier": make_earlier}
ORIGINALS = {"live", "replica", "moved"}


def run_node(place):
    """Returns the exit code 0 once the node serves, or else its own."""
    with subprocess.Popen([ANELD, "--data", "data", "--port", str(free_ports(1)[0])], cwd=place.path, env={}, text=True,
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as node:
        try:
            wait_until(lambda: node.poll() is not None or "holder" in place.run("status data --json --timeout 1", None).stdout,
                       "the node has started or exited")
        finally:
            node.terminate()
        said = node.stderr.read()
    return subprocess.CompletedProcess(node.args, node.returncode, "", said)


class Kinds(unittest.TestCase):
    def place_with(self, kind):
        place = Workplace(self.enterContext(tempfile.TemporaryDirectory()))
        place.unpack("jsonl", THIS_BOOT, "2.0-final")
        KINDS[kind](place)
        return place

    def answer(self, original, kind, command):
        with tempfile.TemporaryDirectory() as folder:
            place = Workplace(shutil.copytree(original.path, pathlib.Path(folder) / "copy"))
            if kind in ORIGINALS:
                place.pass_for_original(original.inodes(), THIS_BOOT)
            before = place.contents("data")
            done = run_node(place) if command == "aneld" else place.run(command + OPTIONS.get(command, ""), exit_code=None)
            is_named = re.search("was moved by|has not finished", done.stdout + done.stderr)
            return f"{done.returncode}{'!' if is_named else ''}{'*' if place.contents('data') != before else ''}"

    def test_each_command_gives_the_recorded_answer_for_each_kind(self):
        places = {kind: self.place_with(kind) for kind in KINDS}
        commands = [line.split(" | ")[1] for line in ANSWERS.strip().splitlines()[1:]]
        lines = [" ".join(KINDS)]
        for command in commands:
            cells = (self.answer(place, kind, command).ljust(len(kind)) for kind, place in places.items())
            lines.append(f"{' '.join(cells)} | {command}")
        self.assertTrue(lines == ANSWERS.strip().splitlines(), "the answers are now:\n" + "\n".join(lines))

    def test_a_dry_run_has_the_exit_code_of_the_real_one_and_changes_nothing(self):
        rows = {command: cells.split() for cells, command in (line.split(" | ") for line in ANSWERS.strip().splitlines()[1:])}
        for real, dry in DRY_RUNS:
            self.assertEqual([cell.rstrip("*") for cell in rows[real]], rows[dry], real)

    def test_a_reset_clears_the_way_for_a_node_whatever_the_ledger_has_become(self):
        for kind in "unfinished", "live":
            place = self.place_with(kind)
            shutil.rmtree(place.path / "data/.anel/journal")
            (place.path / "data/.anel/journal").touch()
            place.run("reset data --yes")
            self.assertEqual(run_node(place).returncode, 0, kind)

    def test_a_key_does_not_hide_an_interrupted_adoption(self):
        place = self.place_with("live")
        (place.path / "data/.anel").rename(place.path / "data/.anel.new")
        self.assertIn("run anel repair data", place.run("key new carol data", exit_code=1).stderr)
        place.run("repair data")
        place.run("key new carol data")
        self.assertRegex(place.run("key list data").stdout, "(?s)alice.*carol")

    def test_the_hint_for_a_moved_folder_reopens_it(self):
        place = self.place_with("moved")
        place.run(re.search("anel (repair .*)", place.run("key remove bob data", exit_code=2).stderr)[1])
        place.run("key remove bob data")

    def test_a_migrated_backup_is_still_a_backup(self):
        place = self.place_with("backup")
        place.run("migrate data for-a")
        before = place.contents("data")
        self.assertIn("is a backup", place.run("read data --reader newcomer", exit_code=1).stderr)
        self.assertIn("is a backup", place.run("reader remove auditor data", exit_code=2).stderr)
        self.assertIn("was moved", place.run("restore data back --replica", exit_code=2).stderr)
        place.run("restore data back")
        self.assertEqual(place.contents("data"), before)

    def test_verify_suggests_a_restore_only_for_a_backup(self):
        for kind in "backup", "restored", "unfinished":
            self.assertEqual("anel restore" in self.place_with(kind).run("verify data").stdout, kind == "backup", kind)

    def test_a_refusal_changes_nothing(self):
        self.assertNotRegex(ANSWERS, r"2!?\*")


if __name__ == "__main__":
    main()
