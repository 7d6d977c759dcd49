"""Records a data folder of formats 1 to 7 with the programs in $ANEL_BIN, for older_test.py. Never change a recording.

Usage: PYTHONPATH=$PWD:$PWD/client/python /usr/bin/python3 tests/compatibility/record_early.py NUMBER
"""

import os
import subprocess
import sys
import tempfile

import zmq

from tests.compatibility.record import pack
from tests.compatibility.scenario import FORMATS, HERE, Workplace
from tests.support.process import ANELD, TIMEOUT, TIMEOUT_MS, free_ports, wait_until

PAYLOADS = [b"first", "olá\ttab".encode(), b'two\nlines, "quoted" \\ \x01', b"x" * 70_000, b'{"verb": "create"}',
            b"y" * 70_000, b"last"]


def fill(workplace, number, output_format):
    """From format 3 on, the output is rotated. Format 7 also has archives, keys and a named reader."""
    port, cluster_port = free_ports(2)
    settings = {"ID": "0", "PORT": str(port), "CLUSTER_PORT": str(cluster_port), "ANEL_BIND": "127.0.0.1", "ANEL_DATA": "data",
                "ANEL_FORMAT": output_format}
    settings |= {"ANEL_OUTPUT_BYTES": "65536", "ANEL_OUTPUT_SECONDS_MIN": "0"} if number >= 3 else {}
    settings |= {"ANEL_COMPRESS": "zstd"} if number == 7 else {}
    (workplace.path / "data").mkdir()
    with subprocess.Popen([ANELD], cwd=workplace.path, env=os.environ | settings) as node, zmq.Context() as context:
        try:
            with context.socket(zmq.REQ) as socket:
                socket.linger, socket.rcvtimeo = 0, TIMEOUT_MS
                socket.connect(f"tcp://127.0.0.1:{port}")
                for payload in PAYLOADS:
                    wait_until(lambda: socket.send(payload) or socket.recv().startswith(b"OK"), "the ring has formed", 0.2)
            if number == 7:
                wait_until(lambda: any(workplace.path.glob("data/*.zst")), "a file is compressed")
        finally:
            node.terminate()
            node.wait(TIMEOUT)
    if number == 7:
        workplace.run("read data --reader auditor --count 2")
        workplace.run("key new alice --data data --out alice.key")


def main():
    number = int(sys.argv[1])
    for output_format in FORMATS:
        with tempfile.TemporaryDirectory() as folder:
            workplace = Workplace(folder)
            fill(workplace, number, output_format)
            pack(workplace, HERE / "early" / f"{number}-{output_format}.tar.gz")


if __name__ == "__main__":
    main()
