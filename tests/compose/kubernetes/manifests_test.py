"""Checks that kustomize turns compose/kubernetes into valid objects whose pods meet the `restricted` security standard.

With ANEL_REWRITE=1 this writes compose/kubernetes.yml again.
"""

import os
import pathlib
import subprocess
import tempfile
import unittest

import yaml

from tests.support.harness import REPOSITORY
from tests.support.kubernetes import VERSION, from_conda

FOLDER = REPOSITORY / "compose" / "kubernetes"
COMPONENTS = ("backup", "gateway", "examples/client", "examples/sidecar")
HEADER = """# The overlay kubernetes/replicated as one file, for `kubectl apply -f`. docs/guides/kubernetes.md is the guide.
# Generated: ANEL_REWRITE=1 ./dev test full compose.kubernetes.manifests
"""


def render(folder):
    return subprocess.check_output([from_conda("kubectl", f"kubernetes-client={VERSION}") / "kubectl", "kustomize", folder], text=True)


def with_all_components(overlay):
    with tempfile.TemporaryDirectory() as folder:
        paths = [os.path.relpath(FOLDER / name, folder) for name in (overlay, *COMPONENTS)]
        pathlib.Path(folder, "kustomization.yaml").write_text(yaml.dump({"resources": paths[:1], "components": paths[1:]}))
        return render(folder)


class Manifests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.texts = {overlay: with_all_components(overlay) for overlay in ("single", "replicated")}
        cls.objects = {overlay: {(one["kind"], one["metadata"]["name"]): one for one in yaml.safe_load_all(text)}
                       for overlay, text in cls.texts.items()}

    def test_the_single_file_manifest_matches_the_replicated_overlay(self):
        file, fresh = FOLDER.with_suffix(".yml"), HEADER + render(FOLDER / "replicated")
        if os.environ.get("ANEL_REWRITE") == "1":
            file.write_text(fresh)
        self.assertEqual(file.read_text(), fresh)

    def test_each_object_matches_its_kubernetes_schema(self):
        done = subprocess.run([pathlib.Path(__file__).with_name("schemas.sh")], input="---\n".join(self.texts.values()),
                              capture_output=True, text=True, check=False)
        if done.returncode == 77:
            self.skipTest(done.stdout.splitlines()[-1])
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_all_pods_meet_the_restricted_security_standard(self):
        specs = [one.get("spec", {}) for one in self.objects["replicated"].values()]
        pods = [spec["template"]["spec"] for spec in (one.get("jobTemplate", {}).get("spec", one) for one in specs) if "template" in spec]
        self.assertEqual(len(pods), 8)
        for pod in pods:
            context = pod["securityContext"]
            self.assertEqual((pod["enableServiceLinks"], context["seccompProfile"], context["runAsNonRoot"]),
                             (False, {"type": "RuntimeDefault"}, True))
            for container in pod["containers"] + pod.get("initContainers", []):
                self.assertEqual(container["securityContext"], {"allowPrivilegeEscalation": False, "readOnlyRootFilesystem": True,
                                                                "capabilities": {"drop": ["ALL"]}})
                if "data" in [mount["name"] for mount in container.get("volumeMounts", [])]:
                    self.assertEqual(context["fsGroupChangePolicy"], "OnRootMismatch")

    def test_the_node_count_matches_the_deployment_and_nothing_is_deleted(self):
        for objects in self.objects.values():
            nodes = objects["StatefulSet", "anel"]["spec"]
            settings = objects["ConfigMap", nodes["template"]["spec"]["containers"][0]["envFrom"][0]["configMapRef"]["name"]]["data"]
            self.assertEqual((settings["ANEL_NODES_EXPECTED"], settings["ANEL_FORMAT"]), (str(nodes["replicas"]), "jsonl"))
            self.assertEqual([name for name in settings if "RETENTION" in name], [])

    def test_rings_in_different_namespaces_refuse_each_other(self):
        nats, node = (self.objects["replicated"]["StatefulSet", name]["spec"]["template"]["spec"]["containers"][0]
                      for name in ("anel-nats", "anel"))
        options = dict(zip(nats["args"][::2], nats["args"][1::2]))
        self.assertEqual(options["--cluster_name"], "$(POD_NAMESPACE)")
        self.assertIn('user: "$(POD_NAMESPACE)"', next(one["value"] for one in nats["env"] if one["name"] == "CLIENT_LOGIN"))
        variables = {one["name"]: one.get("value") for one in node["env"]}
        self.assertEqual(variables["ANEL_LEDGER"].count("$(POD_NAMESPACE):$(NATS_PASSWORD)@"), 3)
        self.assertLess(*map(list(variables).index, ("POD_NAMESPACE", "ANEL_LEDGER")))  # or it would not be expanded

    def test_only_nodes_and_nats_servers_may_connect_to_the_nats_servers(self):
        allowed = {(source["podSelector"]["matchLabels"]["app"], port["port"])
                   for rule in self.objects["replicated"]["NetworkPolicy", "anel-nats"]["spec"]["ingress"]
                   for source in rule["from"] for port in rule["ports"]}
        self.assertEqual(allowed, {("anel", 4222), ("anel", 8222), ("anel-nats", 6222)})


if __name__ == "__main__":
    unittest.main()
