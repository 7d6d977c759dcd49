"""Follows docs/guides/kubernetes.md on a real cluster, with the image of `./dev dist`.

A writer runs while all pods are replaced and a machine is drained. Each of its messages must be there once.
"""

import contextlib
import json
import os
import re
import subprocess
import sys
import threading
import unittest
import urllib.request

from tests.compose.kubernetes.cluster import ARCHITECTURE, Cluster, prepare
from tests.support.harness import BINARIES, REPOSITORY, TIMEOUT, wait_until

GUIDE = (REPOSITORY / "docs" / "guides" / "kubernetes.md").read_text(encoding="utf-8")


def blocks_of(heading, language="sh"):
    section = re.search(rf"^## (\d\. )?{heading}.*?(?=^## |\Z)", GUIDE, re.MULTILINE | re.DOTALL)[0]
    return re.findall(rf"^```{language}\n(.*?)^```", section, re.MULTILINE | re.DOTALL)


def dist_image():
    """Makes only that part of `./dev dist`. Nothing is compiled again if it is up to date."""
    if "ANEL_TEST_IN_NAMESPACES" not in os.environ:
        subprocess.run([REPOSITORY / "dev", "dist", "image"], check=True)
    return max((REPOSITORY / "build" / "dist").glob(f"anel-*-image-{ARCHITECTURE}.tar.gz"), key=os.path.getmtime)


class GuideTest(unittest.TestCase):
    overlay, machines = "", 0

    def setUp(self):
        tags = [f"registry.example.org/anel:{tag}" for tag in ("old", "new")]
        self.cluster = self.enterContext(Cluster(self.machines, PROGRAMS, IMAGE, tags))
        self.folder = self.cluster.folder / "clone"
        self.folder.mkdir()
        (self.folder / "compose").symlink_to(REPOSITORY / "compose")

    def sh(self, lines):
        """@return what they print"""
        print(lines.splitlines()[0], file=sys.stderr)
        done = subprocess.run(["bash", "-ec", lines.replace(" && ", "\n").replace("--timeout 1h", "--timeout 4m")], cwd=self.folder,
                              env=os.environ | {"KUBECONFIG": str(self.cluster.folder / "user.kubeconfig")}, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, check=False, timeout=5 * TIMEOUT)
        if done.returncode != 0:
            self.fail(f"{lines}\n{done.stdout}{done.stderr}\n{self.state()}")
        return done.stdout

    def state(self):
        api = self.cluster.api
        pods = api.kubectl("get", "pods", "-n", "anel", "-o", "name").split()
        return api.kubectl("get", "pods,pvc", "-A", "-o", "wide") + "".join(
            api.try_kubectl("logs", "-n", "anel", "--all-containers", "--prefix", "--tail=8", pod).stdout for pod in pods)

    def follow(self, heading):
        return self.sh("".join(blocks_of(heading)).replace("kubernetes/single", f"kubernetes/{self.overlay}"))

    def address_of(self, service):
        return self.sh(f"kubectl get service {service} -o jsonpath={{.spec.clusterIP}}")

    def messages(self, pod="anel-0"):
        return self.sh(f"kubectl exec {pod} -- anel read --raw").splitlines()

    def install(self):
        self.follow("Install")
        refused = self.sh(f"! {' '.join(self.cluster.on_machine(1))} {BINARIES}/anel send --nodes {self.address_of('anel')}:5001 x 2>&1")
        self.assertIn("needs_key", refused)
        self.follow("Give a client its key")
        self.assertEqual(self.follow("Send and read").count("hello, ring\n"), 2)
        self.sh("kubectl wait pod -l app=anel --for condition=ready --timeout 3m")
        self.assertRegex(self.follow("Send an application's log"), r"app-\S+ line 3\n")
        token = (self.folder / "tokens").read_text().split()[1]
        self.sh(f"{' '.join(self.cluster.on_machine(1))} curl -fsS --retry 30 --retry-delay 1 --retry-all-errors -d posted "
                f"-H 'Authorization: Bearer {token}' http://{self.address_of('anel-gateway')}:8090/message")
        self.replace_gateway(token)
        self.scrape()
        self.browse()
        self.follow("Back up")

    def replace_gateway(self, token):
        """A sender that never retries gets every request through, because the old pod drains."""
        sender = f"""{' '.join(self.cluster.on_machine(1))} sh -ec 'sent=0; until [ -e replaced ]; do sent=$((sent + 1))
            curl -fsS -o /dev/null -m 60 -d "drained $sent" -H "Authorization: Bearer {token}" {self.address_of('anel-gateway')}:8090/message
            done; echo $sent'""".replace("replaced", f"{self.folder}/replaced")
        printed = self.sh(f"""trap 'touch replaced' EXIT
            {sender} &
            old=$(kubectl get pod -l app=anel-gateway -o name)
            kubectl rollout restart deployment anel-gateway
            kubectl wait $old --for delete --timeout 3m
            touch replaced; wait $!""")
        self.assertEqual([line for line in self.messages() if line.startswith("drained")],
                         [f"drained {number + 1}" for number in range(int(printed.split()[-1]))])

    def scrape(self):
        job = blocks_of("Scrape", "yaml")[0].replace("/etc/anel-http", str(self.folder)).replace(
            "role: pod", f"role: pod, kubeconfig_file: {self.cluster.api.kubeconfig}")
        self.sh("kubectl get secret anel-http -o jsonpath={.data.token} | base64 -d > token")
        (self.folder / "prometheus.yml").write_text(f"global: {{scrape_interval: 1s}}\nscrape_configs:\n{job}")
        prometheus = self.cluster.start("prometheus", "prometheus", "--config.file=prometheus.yml",
                                        "--storage.tsdb.path=metrics", folder="clone")

        def scraped():
            with contextlib.suppress(OSError), urllib.request.urlopen("http://127.0.0.1:9090/api/v1/query?query=up") as answer:
                return {one["metric"]["instance"]: one["value"][1] for one in json.load(answer)["data"]["result"]}
        wait_until(lambda: scraped() == {f"anel-{node}": "1" for node in range(self.machines)}, "Prometheus has all nodes", step=1)
        prometheus.kill()
        prometheus.wait()

    def browse(self):
        """The link comes from the first pod. The Secret makes it valid for the last one, too."""
        print_link, forward = blocks_of("Search in a browser")[0].splitlines()
        forwarder = self.cluster.start("forwarder", *forward.replace("anel-0", f"anel-{self.machines - 1}").split(),
                                       "--kubeconfig=user.kubeconfig")
        for option in "--search", "--page":
            link = self.sh(print_link.replace("--search", option)).splitlines()[0]
            page = self.sh(f"curl -fsSL --retry 60 --retry-delay 1 --retry-connrefused --cookie '' '{link}'")
            self.assertIn("<title>", page)
        forwarder.kill()
        forwarder.wait()

    @contextlib.contextmanager
    def writer(self):
        """Afterwards every node must have each of its lines once, and in order."""
        sent, stop = [], threading.Event()
        with subprocess.Popen([*self.cluster.on_machine(1), f"{BINARIES}/anel", "send", "--nodes", f"{self.address_of('anel')}:5001",
                               "--key", self.folder / "app.key_secret", "--timeout", "600", "-"], stdin=subprocess.PIPE, bufsize=0) as send:
            def write():
                while not stop.wait(0.01):
                    sent.append(f"written {len(sent)}")
                    send.stdin.write(f"{sent[-1]}\n".encode())
            thread = threading.Thread(target=write)
            thread.start()
            try:
                yield
            except BaseException:
                send.kill()
                raise
            finally:
                stop.set()
                thread.join()
        self.assertEqual(send.returncode, 0)
        for pod in (f"anel-{node}" for node in range(self.machines)):
            wait_until(lambda: sent[-1] in self.messages(pod), f"{pod} has the last line", step=1)
            self.assertEqual([line for line in self.messages(pod) if line.startswith("written")], sent)

    def wait_ready(self):
        self.sh("for one in $(kubectl get statefulset -o name); do kubectl rollout status $one --timeout 5m; done")

    def disturb(self):
        app = self.sh("kubectl get pod -l app=app -o jsonpath={.items[0].metadata.name}")
        self.sh(f"kubectl delete pod {app}")  # while the ring is up, or its last lines may be lost with it
        with self.writer():
            self.follow("Upgrade")
            self.sh("kubectl rollout restart statefulset")
            self.wait_ready()
            last = f"machine-{self.machines}"
            self.sh(f"kubectl drain {last} --delete-emptydir-data --force --timeout 5m\nkubectl uncordon {last}")
            self.wait_ready()
        *lines, last_line = [line for line in self.messages() if line.startswith(app)]
        self.assertEqual((lines, last_line), ([f"{app} line {number + 1}" for number in range(len(lines))], f"{app} stops"))

    def restore(self, between=lambda: None):
        self.sh("sed -i /sidecar/d my-ring/kustomization.yaml\nkubectl delete deployment app --cascade=foreground\n"
                """kubectl patch cronjob anel-backup -p '{"spec": {"suspend": true}}'\n"""
                "kubectl delete job --all")
        before = self.messages()
        self.sh(blocks_of("Back up")[1])
        self.sh("kubectl delete statefulset --all --cascade=foreground\nkubectl delete pvc -l 'app in (anel, anel-nats)'")
        fill, start = blocks_of("Restore")
        self.sh(fill)
        between()
        self.sh(start)
        self.sh("kubectl exec -i anel-0 -- anel send --timeout 60 --key /dev/stdin restored < app.key_secret")
        for pod in (f"anel-{node}" for node in range(self.machines)):
            wait_until(lambda: "restored" in self.messages(pod), f"{pod} has the new message", step=1)
            self.assertEqual(self.messages(pod), [*before, "restored"])
            self.assertRegex(self.sh(f"kubectl exec {pod} -- anel settings"), "15 ?GiB")
        self.assertIn("posted", before)
        self.sh(blocks_of("Back up")[1])


class Single(GuideTest):
    overlay, machines = "single", 1

    def test_the_commands_in_the_guide_work(self):
        self.install()
        self.disturb()
        self.restore()
        self.sh("kubectl create job again --from cronjob/anel-restore\nkubectl wait job again --for condition=failed --timeout 2m")
        self.assertIn("this volume has messages", self.sh("kubectl logs job/again"))


class Replicated(GuideTest):
    overlay, machines = "replicated", 3

    def refill(self, *pods):
        for pod in pods:
            self.sh(blocks_of("Refill")[0].replace("anel-2", pod))

    def test_the_commands_in_the_guide_work(self):
        self.install()
        self.disturb()
        self.restore(lambda: self.refill("anel-1", "anel-2"))
        # The new log begins after the restored messages, so it does not reach back far enough for an empty volume.
        self.sh("kubectl delete pvc data-anel-2 --wait=false\nkubectl delete pod anel-2")
        wait_until(lambda: "anel reset --yes" in self.cluster.api.try_kubectl("logs", "-n", "anel", "anel-2").stdout,
                   "the node on the new volume says what to do", step=1)
        self.refill("anel-2")
        self.wait_ready()
        self.assertEqual(self.messages("anel-2"), self.messages())


if __name__ == "__main__":
    IMAGE = dist_image()
    PROGRAMS = prepare()
    unittest.main()
