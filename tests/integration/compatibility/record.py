"""Records this build's files and protocol messages as fixtures for releases_test.py. Run it once for each minor release,
and add a program.cpp if the C++ library has new public names. Never change a recorded fixture.

Usage: PYTHONPATH=$PWD:$PWD/client/python /usr/bin/python3 tests/integration/compatibility/record.py
"""

import json
import re
import subprocess
import sys
import tarfile
import tempfile

from tests.integration.compatibility.exchanges import CLIENTS, asking
from tests.integration.compatibility.scenario import FORMATS, HERE, RING_MESSAGES, Workplace, documents, interface
from tests.support.process import REPOSITORY, wait_until
from tests.support.relay import fake_server

# Their exit codes and their JSON are recorded, while no node runs.
REPORTS = [
    "read data --json", "read data --position --json", "read data --sequence 99 --json", "read data --sequence x",
    "verify data --json", "verify data --heads heads --public-key signing.key.pub --json", "verify backup --json",
    "verify --proof proof --public-key signing.key.pub --json", "verify missing", "prove 2 data --heads heads --json",
    "repair data --dry-run --json", "settings data --json", "key list data --json",
    "read data -w --grep lines --parse-json", "reader list data --json", "reset data", "status --nodes 127.0.0.1:1 --timeout 0.01", "send",
]


def fill(workplace, output_format):
    """Three files of output, of which the first two are archives. The journal has rounds after its checkpoint."""
    run = workplace.run
    settings = {"ANEL_FORMAT": output_format, "ANEL_COMPRESS": "zstd"}
    with workplace.node(**settings) as ring:
        run("key new alice data --out alice.key")
        run("key new rotate data --out rotate.key")
        run("key new bob data --out bob.key --rights read")
        ring.stop()
    for life in range(2):
        with workplace.node() as ring:
            nodes = f"--nodes {ring.addresses()}"
            workplace.append("lines.txt", f"line {2 * life + 1}", f"line {2 * life + 2}: olá")
            run(f"send {nodes} --key alice.key --id alice/lines --resume --file lines.txt --state send.state")
            run(f"rotate {nodes} --key rotate.key")
            workplace.produce(ring, f"row {life + 1}\nhas two lines")
            if life == 1:
                # A follower recognizes a log of more than eight lines by other fields of its state than a short one.
                workplace.follow(ring, *(f"early entry {number}" for number in range(11)), "log 1")
            archive = workplace.path / "data" / f"output.00000{life + 1}.txt"
            wait_until(lambda: archive.with_suffix(".txt.zst").exists() and not archive.exists(), "it is compressed")
            wait_until(lambda: len(list(workplace.path.glob("data/.anel/words2/[0-9]*"))) > life, "it has a word index")
            if life == 0:
                ring.stop()
                run("backup --update data backup")
    run("sign --new-key example.com/orders --signing-key signing.key")
    run("sign data --signing-key signing.key --heads heads --until-end")
    (workplace.path / "proof").write_text(run("prove 2 data --heads heads").stdout)
    run("read data --cursor-file cursor --count 2")
    run("read data --reader auditor --count 4")
    run("backup --update data backup")


def pack(workplace, archive):
    def anonymous(member):
        member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
        return None if member.name.endswith(".log") else member
    with tarfile.open(archive, "w:gz") as packed:
        packed.add(workplace.path, ".", filter=anonymous)


def exchange_of(workplace, ring, client):
    frames = []
    with asking(workplace, ring, client) as ask:
        def passed_on(request):
            answer = ask(request)
            frames.append([request.hex(), answer.hex()])
            return answer
        with fake_server(passed_on) as address:
            learnt = CLIENTS[client](workplace, address)
    return {"learnt": learnt, "frames": frames}


def report_of(workplace, command):
    """Without the fields that docs/reference/JSON.md does not promise."""
    page = (REPOSITORY / "docs" / "reference" / "JSON.md").read_text(encoding="utf-8")
    left_out = {"summary", *re.findall(r"`(\w+)`", " ".join(re.findall(r"(?m)^\| (.*) \| internal \|", page)))}
    done = workplace.run(command, exit_code=None)
    if not command.endswith("json"):
        return {"exit_code": done.returncode}
    return {"exit_code": done.returncode,
            "json": [{name: one[name] for name in one if name not in left_out} for one in documents(done.stdout)]}


def record(release, output_format):
    with tempfile.TemporaryDirectory() as folder:
        workplace = Workplace(folder)
        fill(workplace, output_format)
        pack(workplace, release / f"{output_format}.tar.gz")
        facts = {"inodes": workplace.inodes(), "reports": {command: report_of(workplace, command) for command in REPORTS}}
        with workplace.node() as ring:
            facts["exchanges"] = {client: exchange_of(workplace, ring, client) for client in CLIENTS}
    (release / f"{output_format}.json").write_text(json.dumps(facts, indent=1) + "\n")


def main():
    version = Workplace(HERE).run("--version").stdout.split()[1]
    release = HERE / version.rpartition(".")[0]
    if (release / "interface.txt").exists():
        sys.exit(f"record.py: {release} is recorded already")
    release.mkdir(exist_ok=True)
    for output_format in FORMATS:
        record(release, output_format)
    (release / "ring_messages.txt").write_bytes(subprocess.check_output([RING_MESSAGES]))
    (release / "interface.txt").write_text("\n".join(interface()) + "\n")


if __name__ == "__main__":
    main()
