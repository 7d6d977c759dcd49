"""Installs the Kubernetes binaries from conda-forge, and runs a standalone API server."""

import fcntl
import json
import pathlib
import secrets
import shutil
import subprocess

from tests.support.harness import REPOSITORY, TIMEOUT, skip_file, wait_until

TOOLS = REPOSITORY / "build" / "tools"
UNPACK = REPOSITORY / "tests/programs/package/systems/unpack.sh"
VERSION = "1.34"


def from_conda(name, *packages):
    """Installs the packages into build/tools/NAME, unless they are already there. Returns their `bin` folder."""
    TOOLS.mkdir(parents=True, exist_ok=True)
    with open(TOOLS / f"{name}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (TOOLS / name / "bin").exists():
            if not shutil.which("micromamba"):
                skip_file("micromamba is not installed")
            subprocess.run(["micromamba", "create", "-qy", "-p", TOOLS / name, "-c", "conda-forge", *packages], check=True)
    return TOOLS / name / "bin"


def from_debian(name, release, *packages):
    """Unpacks these Debian packages into build/tools/NAME, and returns that folder."""
    subprocess.run([UNPACK, TOOLS / name, release, *packages], check=True)
    return TOOLS / name


def control_plane_folders():
    """Returns the folders with the binaries that ApiServer needs. etcd comes from Debian, because conda-forge's is too old."""
    return [from_conda("kubernetes", *(f"kubernetes-{part}={VERSION}" for part in ("server", "node", "client")), "cni-plugins", "coredns"),
            from_debian("etcd-trixie", "trixie", "etcd-server") / "usr" / "bin"]


class ApiServer:
    """An API server with its etcd. It listens on the default ports, so it needs its own network namespace.

    start(name, *command) must run a program in the background, with `folder` as its working directory.
    """

    def __init__(self, folder, address, start, *options):
        folder, token = pathlib.Path(folder), secrets.token_hex(16)
        self.kubeconfig = folder / "kubeconfig"
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
            "clusters": [{"name": "test", "cluster": {"server": f"https://{address}:6443", "insecure-skip-tls-verify": True}}],
            "users": [{"name": "admin", "user": {"token": token}}]}))
        (folder / "users.csv").write_text(f"{token},admin,admin,system:masters\n")
        subprocess.run(["openssl", "genrsa", "-out", folder / "accounts.key"], check=True, capture_output=True)
        start("etcd", "etcd", "--data-dir=etcd", "--unsafe-no-fsync", "--log-level=error")
        start("api", "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=certificates",
              f"--advertise-address={address}", "--token-auth-file=users.csv", "--authorization-mode=RBAC",
              "--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file=accounts.key",
              "--service-account-signing-key-file=accounts.key", "--service-cluster-ip-range=10.96.0.0/16", *options)
        wait_until(lambda: self.try_kubectl("get", "--raw=/readyz").returncode == 0, "the API server is ready", step=0.5)

    def try_kubectl(self, *words, **options):
        return subprocess.run(["kubectl", f"--kubeconfig={self.kubeconfig}", *words], capture_output=True, text=True,
                              timeout=5 * TIMEOUT, check=False, **options)

    def kubectl(self, *words, **options):
        """Runs kubectl, which must succeed, and returns its standard output."""
        done = self.try_kubectl(*words, **options)
        assert done.returncode == 0, f"kubectl {' '.join(words)}: {done.stdout}{done.stderr}"
        return done.stdout

    def objects(self, *words):
        return json.loads(self.kubectl("get", *words, "--output=json"))["items"]
