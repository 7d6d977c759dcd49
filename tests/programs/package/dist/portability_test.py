"""Runs the release archives and images for both architectures in a QEMU guest that has only a kernel and BusyBox. The DNS
and NATS servers run on the host. Needs root."""

import pathlib
import socket
import subprocess
import tempfile
import threading
import unittest

from tests.programs.package.dist.artefacts import artefact, extract, extract_programs
from tests.nats.cluster import find_server
from tests.nats.credentials import certificate
from tests.support.harness import REPOSITORY, enter_namespaces, wait_until
from tests.ring.ledger.kernels.guest import Guest, unpack_kernel

OUTSIDE = "192.0.2.2"
ADDRESSES = {b"\x04node\x04test\0": "192.0.2.1", b"\x04nats\x04test\0": OUTSIDE}  # the names as DNS writes them
NETWORK = ["-netdev", "tap,id=net,ifname=tap0,script=no,downscript=no", "-device", "virtio-net-pci,netdev=net,romfile="]

# nsswitch.conf names only modules that glibc would have to load, and that the programs must not ask for.
MACHINE = f"""
set -e
test ! -e /lib
mount -t ext4 /dev/vda /disk
ip address add 192.0.2.1/24 dev eth0
ip link set eth0 up
mkdir /etc
echo 'nameserver {OUTSIDE}' >/etc/resolv.conf
echo '127.0.0.1 localhost in-hosts' >/etc/hosts
echo 'hosts: mdns4_minimal [NOTFOUND=return] resolve myhostname' >/etc/nsswitch.conf
"""

BEGIN = """
set -e
cd "$(mktemp -d /disk/XXXXXX)" && mkdir data
export ANEL_DATA=data ANEL_SILENCE_MS=0 ANEL_BIND='*'
trap 'tail *.log' EXIT
node() { aneld --id $1 --port 500$1 2>$1.log & }
wait_until() { for try in $(seq 240); do "$@" >/dev/null 2>&1 && return; sleep 0.5; done; "$@"; }
send() { anel send --quiet --timeout 300 "$@"; }
"""

NAMES_AND_KEYS = """
anel key new alice
export ANEL_ADVERTISE=node.test ANEL_NODES_EXPECTED=2
node 0; node 1
wait_until anel status --key alice.key_secret --nodes in-hosts:5000..5001 --healthy
send --key alice.key_secret --nodes in-hosts:5000 'by /etc/hosts'
send --key alice.key_secret --nodes node.test:5001 'by DNS'
if anel send --timeout 5 --nodes in-hosts:5000 'without a key'; then exit 1; fi
anel verify
anel read --raw >read
printf '%s\\n' 'by /etc/hosts' 'by DNS' | cmp - read
# A connection has the timer 02 while it waits with keepalive.
wait_until grep -E '^ *[0-9]+: [^ ]+ [^ ]+ 01 [^ ]+ 02:' /proc/net/tcp /proc/net/tcp6
"""

NATS = """
export ANEL_LEDGER='tls://nats.test:4222/orders?unchecked&cert=/bin/client.pem&key=/bin/client.key'
anel doctor >doctor.log || true
grep 'unable to get local issuer certificate' doctor.log
ANEL_LEDGER="$ANEL_LEDGER&ca=/bin/authority.pem"
node 0
send --nodes localhost:5000 'over TLS'
wait_until grep 'over TLS' data/output.txt
"""

UP = """
anel up data --nodes 2 --clients 2 >up.log 2>&1 &
wait_until grep Mensagem data/output.txt
"""

# Docker cannot run the image of the other processor.
IMAGE = """
mkdir image && tar -xf /bin/layer.tar -C image
mkdir image/proc image/dev && mount -t proc proc image/proc
mount --bind /dev image/dev
inside() { PATH=/opt/anel:/usr/local/bin:/bin ANEL_DATA=/shared_data /bin/chroot image /bin/sh -ec "$1"; }
inside 'exec as-owner /shared_data aneld' 2>node.log &
inside 'anel send --timeout 300 --nodes 127.0.0.1:5001 hello; test "$(stat -c %u:%g /shared_data/output.txt)" = 1000:1000'
test "$(inside 'as-owner /etc grep -c "^Cap.*0000000000000000" /proc/self/status')" = 5
"""


def serve_names(server):
    while True:
        question, asker = server.recvfrom(512)
        name, kind = question[12:-4], question[-4:-2]
        record = b""
        if name in ADDRESSES and kind == b"\0\1":
            record = b"\xc0\x0c\0\1\0\1\0\0\0\x3c\0\4" + socket.inet_aton(ADDRESSES[name])
        server.sendto(question[:2] + b"\x81\x80\0\1\0" + bytes([bool(record)]) + bytes(4) + question[12:] + record, asker)


def setUpModule():
    for command in ("tuntap add tap0 mode tap", "link set tap0 up", f"address add {OUTSIDE}/24 dev tap0"):
        subprocess.run(["ip", *command.split()], check=True)
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind((OUTSIDE, 53))
    threading.Thread(target=serve_names, args=[server], daemon=True).start()


class Amd64(unittest.TestCase):
    release, processor = "bookworm", "amd64"

    @classmethod
    def setUpClass(cls):
        folder = cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        authority = certificate(folder, "authority")
        certificate(folder, "server", authority, ["nats.test"])
        certificate(folder, "client", authority)
        extract(artefact(f"anel-*-image-{cls.processor}.tar.gz"), folder)
        files = [*extract_programs(cls.processor, folder).iterdir(),
                 *(folder / name for name in ("authority.pem", "client.pem", "client.key", "layer.tar"))]
        subprocess.run(["mkfs.ext4", "-q", folder / "disk", "1G"], check=True, stdout=subprocess.DEVNULL)
        cls.guest = cls.enterClassContext(Guest(folder, cls.release, files, "format=raw,file=disk", cls.processor,
                                                devices=NETWORK))
        code, lines = cls.guest.run(MACHINE)
        assert code == 0, lines

    def check(self, script):
        code, lines = self.guest.run(BEGIN + script)
        self.assertEqual(code, 0, "\n".join(lines))

    def test_host_names_resolve_through_both_etc_hosts_and_dns(self):
        self.check(NAMES_AND_KEYS)

    def test_a_node_connects_to_nats_over_tls(self):
        server = self.enterContext(subprocess.Popen(
            [find_server(), "--addr", OUTSIDE, "--jetstream", "--store_dir", "nats", "--log", "nats.log", "--tlsverify",
             "--tlscert", "server.pem", "--tlskey", "server.key", "--tlscacert", "authority.pem"], cwd=self.folder))
        self.addCleanup(server.kill)
        log = self.folder / "nats.log"
        wait_until(lambda: log.exists() and b"Server is ready" in log.read_bytes(), "the NATS server is ready")
        self.check(NATS)

    def test_anel_up_finds_aneld_in_its_own_folder(self):
        self.check(UP)

    def test_the_image_runs_a_node_without_privileges(self):
        self.check(IMAGE)


class Arm64(Amd64):
    release, processor = "trixie", "arm64"


if __name__ == "__main__":
    # All that needs the internet comes first.
    subprocess.run([REPOSITORY / "dev", "install", "guest", "arm64"], check=True)
    unpack_kernel(Amd64.release, Amd64.processor)
    unpack_kernel(Arm64.release, Arm64.processor)
    find_server()
    enter_namespaces("--net")
    unittest.main()
