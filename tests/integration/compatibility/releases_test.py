"""This build can read and append to the data of every earlier release, and works with its clients and nodes. The fixtures
come from record.py."""

import itertools
import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.integration.compatibility.exchanges import CLIENTS, asking, decoded
from tests.integration.compatibility.scenario import FORMATS, RELEASES, RING_MESSAGES, Workplace, documents, interface
from tests.support.process import BINARIES, Ring, free_ports
from tests.support.relay import fake_server

THIS_BOOT = pathlib.Path("/proc/sys/kernel/random/boot_id").read_text(encoding="ascii").strip()
# The places in an answer whose values depend on the time, the port or the process.
VARYING = {"nodes": [3], "ack": [5, 7], "welcome": [5]}


def as_far_as(old, new):
    """Returns `new` without the members that `old` lacks, and with the old wording of each finding, which may change."""
    if isinstance(old, dict) and isinstance(new, dict):
        if "kind" in old and isinstance(new.get("text"), str):
            new = new | {"text": old.get("text")}
        return {name: as_far_as(old[name], value) for name, value in new.items() if name in old}
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        return list(map(as_far_as, old, new))
    return new


def messages_in(facts):
    """The payloads that the release itself read from the recorded ledger, each with a line feed."""
    return [row["message"] + "\n" for row in facts["reports"]["read data --json"]["json"]]


def subject_of(request):
    """What decides the answer: the kind of a request, and for `read` and `fetch` its cursor and whether it wants text."""
    fields = decoded(request)
    return (*fields[1:3], fields[3] > 0) if fields[1:2] in (["read"], ["fetch"]) else tuple(fields[1:2])


class Releases(unittest.TestCase):
    def each(self, boot=THIS_BOOT):
        """Each recorded workplace, unpacked, and the facts about it."""
        self.assertTrue(RELEASES)
        for release, output_format in itertools.product(RELEASES, FORMATS):
            print(f"{release.name} {output_format}", end=" ", flush=True)
            workplace = Workplace(self.enterContext(tempfile.TemporaryDirectory()))
            workplace.unpack(release / f"{output_format}.tar.gz")
            facts = json.loads((release / f"{output_format}.json").read_text())
            workplace.pass_for_original(facts["inodes"], boot)
            yield workplace, facts

    def check_all_continue(self, workplace, facts):
        run, messages = workplace.run, messages_in(facts) + ["line 5\n", "row 3\n", "log 2\n"]
        with workplace.node() as ring:
            workplace.append("lines.txt", "line 5")
            run(f"send --nodes {ring.addresses()} --key alice.key --id alice/lines --resume --file lines.txt --state send.state")
            self.assertEqual(workplace.produce(ring, "row 3"), 2)
            workplace.follow(ring, "log 2")
            self.assertEqual(run(f"read {ring.feed(0)} --key bob.key --raw").stdout, "".join(messages))
            self.assertEqual(ring.stop(), [0])
        self.assertEqual(run("read data --reader auditor --raw").stdout, "".join(messages[4:]))
        shutil.copy(workplace.path / "heads" / "checkpoint", workplace.path / "held")
        run("sign data --signing-key signing.key --heads heads --until-end")
        run("verify data --heads heads --public-key signing.key.pub")
        (workplace.path / "since").write_text(run("prove data --heads heads --from held").stdout)
        run("verify --proof since --from held --public-key signing.key.pub")
        (workplace.path / "proof").write_text(run(f"prove {len(messages) - 1} data --heads heads").stdout)
        self.assertIn("row 3", run("verify --proof proof --public-key signing.key.pub").stdout)

    def test_all_programs_resume_from_the_state_of_an_earlier_release(self):
        for workplace, facts in self.each():
            self.assertEqual(workplace.run("read data --cursor-file cursor --raw").stdout, "".join(messages_in(facts)[2:]))
            self.check_all_continue(workplace, facts)

    def test_all_programs_resume_from_old_state_after_a_reboot(self):
        for workplace, facts in self.each(boot="another boot"):
            self.check_all_continue(workplace, facts)

    def test_all_programs_resume_from_a_restored_backup_of_an_earlier_release(self):
        for workplace, facts in self.each():
            shutil.rmtree(workplace.path / "data")
            (workplace.path / "backup").rename(workplace.path / "data")
            workplace.run("repair --adopt data")
            self.check_all_continue(workplace, facts)

    def test_a_backup_of_each_release_can_be_updated(self):
        for workplace, facts in self.each():
            self.check_all_continue(workplace, facts)
            workplace.run("backup --update data backup")
            workplace.run("verify backup")
            self.assertEqual(workplace.run("read backup --raw").stdout, workplace.run("read data --raw").stdout)

    def test_commands_keep_their_exit_codes_and_only_add_json_fields(self):
        for workplace, facts in self.each():
            for command, report in facts["reports"].items():
                output = workplace.run(command, report["exit_code"]).stdout
                if "json" in report:
                    self.assertEqual(as_far_as(report["json"], documents(output)), report["json"], command)

    def test_replies_to_older_clients_are_unchanged_except_for_appended_fields(self):
        for workplace, facts in self.each():
            with workplace.node() as ring:
                for client, exchange in facts["exchanges"].items():
                    with asking(workplace, ring, client) as ask:
                        for request, answer in exchange["frames"]:
                            self.check_answer(decoded(ask(bytes.fromhex(request))), decoded(bytes.fromhex(answer)))

    def check_answer(self, new, old):
        new = new[:len(old)]
        self.assertEqual(list(map(type, new)), list(map(type, old)), (new, old))
        for place in VARYING.get(old[1], []) if len(old) > 1 else []:
            if isinstance(old[place], dict):
                self.assertLessEqual(old[place].keys(), new[place].keys())
            new[place] = old[place]
        self.assertEqual(new, old)

    def test_current_clients_understand_the_replies_of_an_older_node(self):
        for workplace, facts in self.each():
            for client, exchange in facts["exchanges"].items():
                answers = {subject_of(bytes.fromhex(request)): bytes.fromhex(answer) for request, answer in exchange["frames"]}
                with fake_server(lambda request: answers.get(subject_of(request))) as address:
                    self.assertEqual(CLIENTS[client](workplace, address), exchange["learnt"], client)

    def test_messages_between_nodes_match_the_last_two_releases(self):
        for release in RELEASES[-2:]:
            checked = subprocess.run([RING_MESSAGES, release / "ring_messages.txt"], capture_output=True, text=True, check=False)
            self.assertEqual(checked.returncode, 0, checked.stdout)
            self.assertIn("link token: same", checked.stdout)

    def test_no_public_name_of_an_earlier_release_has_been_removed(self):
        present = set(interface())
        for name, _, needed in [line.rpartition(" needs ") for line in present if " needs " in line]:
            present.update(f"{name} needs {count}" for count in range(int(needed), 10))  # an argument may become optional
        for release in RELEASES:
            self.assertEqual(set((release / "interface.txt").read_text().splitlines()) - present, set(), release.name)

    def test_a_program_written_for_each_earlier_library_can_send_and_read(self):
        for release in [one for one in RELEASES if (one / "program.cpp").exists()]:  # only if the library gained names
            [feed] = free_ports(1)
            with self.subTest(release.name), Ring(BINARIES, nodes=1, settings={"ANEL_FEED_PORT": str(feed)}) as ring:
                subprocess.run([f"{BINARIES}/program_of_{release.name}", ring.addresses(), f"127.0.0.1:{feed}"], check=True)
                self.assertEqual(ring.output().messages, [b"sent", b"a", b"b"])


if __name__ == "__main__":
    unittest.main()
