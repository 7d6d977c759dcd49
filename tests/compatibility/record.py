"""Records the files of the programs in $ANEL_BIN, for releases_test.py. Never change a recording.

Usage: PYTHONPATH=$PWD:$PWD/client/python /usr/bin/python3 tests/compatibility/record.py FOLDER
"""

import json
import pathlib
import sys
import tarfile
import tempfile

import zmq
import zmq.auth

from tests.compatibility.scenario import FORMATS, Workplace
from tests.support.process import TIMEOUT_MS, wait_until

# An ordinary JSON event, and some at the limits of what the `json` field of a line can hold.
EVENTS = ['{"verb":"create"}', '{"nul":"a\\u0000b"}', '{"unpaired":"\\ud83d"}', '{"unpaired":"\\ude00"}',
          *('{"deep":' * depth + "1" + "}" * depth for depth in (31, 64, 100, 101))]


def send_plain(workplace, ring, texts, key_file=None):
    with ring.context.socket(zmq.REQ) as socket:
        socket.linger, socket.rcvtimeo = 0, TIMEOUT_MS
        if key_file:
            socket.curve_publickey, socket.curve_secretkey = zmq.auth.load_certificate(workplace.path / key_file)
            socket.curve_serverkey = zmq.auth.load_certificate(workplace.path / "data/.anel/server.key")[0]
        socket.connect(ring.address(0))
        for text in texts:
            socket.send(text.encode())
            assert socket.recv().startswith(b"OK ")


def fill_without_session(workplace, ring, key):
    """Sends a message with an idempotency key, and the events as plain text, which gets an `anon:` session."""
    workplace.send_with_key(ring, key)
    send_plain(workplace, ring, ["plain text", *EVENTS], "alice.key")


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
            fill_without_session(workplace, ring, f"rotated-{life}")
            run(f"rotate {nodes} --key rotate.key")
            workplace.produce(ring, f"row {life + 1}\nhas two lines")
            if life == 1:
                fill_without_session(workplace, ring, "recent")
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


def fill_nats(workplace):
    with workplace.ring_on_nats(1) as ring:
        ring.wait_healthy()
        workplace.run(f"send --nodes {ring.addresses()} first")
        send_plain(workplace, ring, ["plain text"])
        workplace.run(f"rotate --nodes {ring.addresses()}")
        workplace.run("key new alice data --out alice.key")
        workplace.produce(ring, "row 1", "row 2")
        workplace.send_with_key(ring, "recent")
        ring.stop()


def pack(workplace, archive):
    def anonymous(member):
        member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
        return None if member.name.endswith((".log", ".conf", "/data_0")) else member
    with tarfile.open(archive, "w:gz") as packed:
        packed.add(workplace.path, ".", filter=anonymous)


def record(recording, name):
    with tempfile.TemporaryDirectory() as folder:
        workplace = Workplace(folder)
        if name in FORMATS:
            fill(workplace, name)
        else:
            fill_nats(workplace)
        pack(workplace, recording / f"{name}.tar.gz")
        payloads = workplace.run("read data -z").stdout.split("\0")[:-1]
        facts = {"inodes": workplace.inodes(), "messages": [payload + "\n" for payload in payloads]}
    (recording / f"{name}.json").write_text(json.dumps(facts, indent=1) + "\n")


def main():
    recording = pathlib.Path(sys.argv[1])
    recording.mkdir()
    for name in *FORMATS, "nats":
        record(recording, name)


if __name__ == "__main__":
    main()
