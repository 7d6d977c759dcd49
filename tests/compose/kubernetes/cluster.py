"""A real Kubernetes cluster inside this process's own network, mount and PID namespaces. It needs root and cgroup v1.

The control plane runs here, at 10.0.0.254. Machine N is at 10.0.0.N, and its pods are in 10.244.N.0/24. Nothing leads
outside, so all images are loaded from files. Nothing enforces NetworkPolicies.
"""

import atexit
import contextlib
import hashlib
import io
import json
import os
import pathlib
import platform
import re
import shutil
import signal
import subprocess
import tarfile
import tempfile
import threading

from tests.support.harness import REPOSITORY, enter_namespaces, skip_file, wait_until
from tests.support.kubernetes import ApiServer, control_plane_folders, from_conda, from_debian

CONTROL_PLANE = "10.0.0.254"
ARCHITECTURE = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
HOST_SETTINGS = ("vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops", "kernel/keys/root_maxkeys")


def prepare():
    """Fetches the programs, and starts this program again in the namespaces."""
    if not os.path.exists("/sys/fs/cgroup/memory"):
        skip_file("the test cluster needs cgroup v1")
    subprocess.run([REPOSITORY / "dev", "install", "cluster"], check=True)
    own_release = platform.freedesktop_os_release()["VERSION_CODENAME"]
    native = from_debian(f"runc-{own_release}", own_release, "runc", "busybox-static")
    folders = [*control_plane_folders(), from_debian("containerd-trixie", "trixie", "containerd") / "usr" / "bin",
               native / "usr" / "sbin", native / "usr" / "bin",
               from_conda("prometheus", "prometheus=2.34.0")]  # Debian's cannot discover pods
    nats = subprocess.check_output([REPOSITORY / "tests" / "nats" / "fetch.sh"], text=True).strip()
    enter_namespaces("--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child")
    os.environ["PATH"] = ":".join([*map(str, folders), os.environ["PATH"], "/usr/sbin"])
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]
    return {"nats": nats, "busybox": next(native.glob("**/bin/busybox"))}


def sh(lines):
    subprocess.run(["sh", "-ec", lines], check=True)


def write_image(path, name, program, *arguments):
    """An image that has only this program and its libraries, in the format of `docker save`."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as files:
        files.add(os.path.realpath(program), os.path.basename(program))
        for library in re.findall(r"/\S+", subprocess.run(["ldd", program], capture_output=True, text=True, check=False).stdout):
            files.add(os.path.realpath(library), library.lstrip("/"))
    config = {"os": "linux", "architecture": ARCHITECTURE, "config": {"Entrypoint": ["/" + os.path.basename(program), *arguments]},
              "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer.getvalue()).hexdigest()]}}
    manifest = [{"RepoTags": [name], "Config": "config", "Layers": ["layer"]}]
    with tarfile.open(path, "w") as image:
        for member, data in ("layer", layer.getvalue()), ("config", json.dumps(config).encode()), ("manifest.json", json.dumps(manifest).encode()):
            header = tarfile.TarInfo(member)
            header.size = len(data)
            image.addfile(header, io.BytesIO(data))


def host_settings():
    return [pathlib.Path("/proc/sys", name).read_text(encoding="ascii") for name in HOST_SETTINGS]


class Cluster:
    """`programs`: what prepare() returned. `image`: a file with localhost/anel:local, which also gets the `aliases`."""

    def __init__(self, machines, programs, image, aliases):
        self.machines = range(1, machines + 1)
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="anel-cluster-"))
        self.processes, self.cgroups, self.ending, self.settings = [], [], threading.Event(), host_settings()
        self.provisioner = threading.Thread(target=self.provide_volumes, daemon=True)
        images = self.folder / "images"
        images.mkdir()
        shutil.copy(image, images / "anel.tar.gz")
        (images / "aliases").write_text("".join(f"localhost/anel:local {alias}\n" for alias in aliases))
        write_image(images / "nats.tar", "docker.io/library/nats:2.15.4", programs["nats"])
        write_image(images / "pause.tar", "localhost/pause:local", programs["busybox"], "sleep", "2000000000")

    def __enter__(self):
        atexit.register(self.__exit__)  # unittest runs no cleanup after a signal, and cgroups outlive namespaces
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        sh(f"ip link add switch up type bridge; ip address add {CONTROL_PLANE}/24 dev switch\n"
           "ip route add default via 10.0.0.1; sysctl -qw net.ipv4.ip_forward=1; mount -t tmpfs none /run")
        self.start_control_plane()
        for number in self.machines:
            self.start_machine(number)
        wait_until(lambda: len(self.api.objects("nodes")) == len(self.machines), "all machines have joined", step=1)
        self.api.kubectl("wait", "nodes", "--all", "--for=condition=ready", "--timeout=5m")
        self.provisioner.start()
        return self

    def __exit__(self, *_):
        atexit.unregister(self.__exit__)
        self.ending.set()
        if self.provisioner.is_alive():
            self.provisioner.join()
        assert os.getpid() == 1, "only then are all other processes the cluster's"
        os.kill(-1, signal.SIGKILL)
        for process in self.processes:
            process.wait()
        with contextlib.suppress(ChildProcessError):
            while True:
                os.wait()
        for cgroup in self.cgroups:
            wait_until(lambda: subprocess.run(["find", cgroup, "-type", "d", "-delete"], check=False).returncode == 0, f"{cgroup} is gone")
        subprocess.run(["rm", "-rf", "--one-file-system", self.folder], check=True)
        assert host_settings() == self.settings, "the cluster has changed the kernel's settings"

    def start(self, name, *command, folder="."):
        with open(self.folder / f"{name}.log", "wb") as log:
            self.processes.append(subprocess.Popen(list(map(str, command)), cwd=self.folder / folder, stdin=subprocess.DEVNULL,
                                                   stdout=log, stderr=log))
        return self.processes[-1]

    def start_control_plane(self):
        self.api = ApiServer(self.folder, CONTROL_PLANE, self.start, "--kubelet-preferred-address-types=InternalIP")
        shutil.copy(self.api.kubeconfig, self.folder / "user.kubeconfig")  # for commands that change it
        alone = ["--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0"]
        self.start("scheduler", "kube-scheduler", *alone)
        self.start("controllers", "kube-controller-manager", *alone, "--service-account-private-key-file=accounts.key",
                   "--root-ca-file=certificates/apiserver.crt")
        (self.folder / "Corefile").write_text(f". {{\n bind {CONTROL_PLANE}\n kubernetes cluster.local {{\n kubeconfig kubeconfig\n }}\n"
                                              " cache 5\n}\n")
        self.start("dns", "coredns")

    def new_cgroups(self, name):
        """A child of this process's cgroup, in each hierarchy."""
        mounts = [line.split() for line in pathlib.Path("/proc/self/mounts").read_text(encoding="utf-8").splitlines()]
        made = []
        for line in pathlib.Path("/proc/self/cgroup").read_text(encoding="utf-8").splitlines():
            _, controllers, path = line.split(":", 2)
            for mount in (one[1] for one in mounts if one[2] == "cgroup" and controllers.split(",")[0] in one[3].split(",")):
                made.append(pathlib.Path(mount + path, name))
                made[-1].mkdir()
                self.cgroups.append(made[-1])
                for inherited in ("cpuset.cpus", "cpuset.mems") if "cpuset" in controllers else ():
                    (made[-1] / inherited).write_text((made[-1].parent / inherited).read_text())
        return made

    def start_machine(self, number):
        name = f"machine-{number}"
        folder = self.folder / name
        (folder / "cni").mkdir(parents=True)
        (folder / "cni" / "pods.conf").write_text(json.dumps({
            "cniVersion": "0.4.0", "name": "pods", "type": "ptp",
            "ipam": {"type": "host-local", "subnet": f"10.244.{number}.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}))
        plugins = next(pathlib.Path(shutil.which("kubelet")).parents[1].rglob("host-local")).parent
        (folder / "containerd.toml").write_text(
            'version = 2\ndisabled_plugins = ["io.containerd.internal.v1.opt"]\n[plugins."io.containerd.grpc.v1.cri"]\n'
            'sandbox_image = "localhost/pause:local"\nrestrict_oom_score_adj = true\ndisable_apparmor = true\n'
            f'disable_hugetlb_controller = true\ncni.bin_dir = "{plugins}"\ncni.conf_dir = "{folder}/cni"\n')
        (folder / "kubelet.yaml").write_text(json.dumps({
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"},
            "clusterDNS": [CONTROL_PLANE], "clusterDomain": "cluster.local", "resolvConf": "", "syncFrequency": "5s",
            # The real machine may have swap or a nearly full disk, and may not let us raise limits.
            "failSwapOn": False, "imageGCHighThresholdPercent": 100, "evictionHard": {"nodefs.available": "0%"},
            "oomScoreAdj": 0, "maxOpenFiles": 10_000}))
        sh(f"""ip netns add {name}
            ip link add to-{number} up master switch type veth peer eth0 netns {name}
            ip route add 10.244.{number}.0/24 via 10.0.0.{number}
            for link in lo eth0; do ip -n {name} link set $link up; done
            ip -n {name} address add 10.0.0.{number}/24 dev eth0
            ip -n {name} route add default via {CONTROL_PLANE}
            nsenter --net=/run/netns/{name} sysctl -qw net.ipv4.ip_forward=1""")
        for other in set(self.machines) - {number}:
            sh(f"ip -n {name} route add 10.244.{other}.0/24 via 10.0.0.{other}")
        cgroups = " ".join(map(str, self.new_cgroups(f"{self.folder.name}-{number}")))
        self.start(name, *self.on_machine(number), "unshare", "--mount", "--uts", pathlib.Path(__file__).with_name("machine.sh"),
                   number, cgroups, folder=name)

    @staticmethod
    def on_machine(number):
        """What a command begins with that needs the network of this machine, where Services can be reached."""
        return ["nsenter", f"--net=/run/netns/machine-{number}"]

    def provide_volumes(self):
        """Gives each claim a new folder, which any machine can mount, as with a cloud's disks."""
        anywhere = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}
        while not self.ending.wait(1):
            for claim in self.api.objects("pvc", "--all-namespaces"):
                about, wanted = claim["metadata"], claim["spec"]
                folder = self.folder / "volumes" / about["uid"]
                if folder.exists():
                    continue
                (folder / "lost+found").mkdir(mode=0o700, parents=True)
                self.api.kubectl("create", "-f", "-", input=json.dumps({
                    "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": about["uid"]},
                    "spec": {"local": {"path": str(folder)}, "nodeAffinity": {"required": anywhere},
                             "capacity": wanted["resources"]["requests"], "accessModes": wanted["accessModes"],
                             "storageClassName": wanted.get("storageClassName", ""),
                             "claimRef": {key: about[key] for key in ("namespace", "name", "uid")}}}))
