"""kube-apiserver and Vault write to a ring as described in http.md and log-files.md, while nodes and senders are killed."""

import collections
import json
import os
import re
import subprocess
import unittest

from tests.docs.recipes_test import Recipe
from tests.support.gateway import Gateway, make_certificate, rows_of
from tests.support.harness import REPOSITORY, TIMEOUT, enter_namespaces, wait_until
from tests.support.kubernetes import ApiServer, control_plane_folders, from_conda

GUIDE = (REPOSITORY / "docs" / "guides" / "http.md").read_text(encoding="utf-8")
TOKEN = "0123456789abcdef"
AUDIT_LOGS = "Audit logs of Kubernetes and Vault"
POLICY = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy",
          "rules": [{"level": "RequestResponse", "verbs": ["create"], "namespaces": ["default"], "resources": [{"resources": ["configmaps"]}]}]}


class Sources(Recipe):
    settings = {"ANEL_FORMAT": "jsonl", "ANEL_MESSAGE_BYTES": "4MiB"}

    def start_gateway(self, heading):
        """@return the gateway, and the blocks of this section of the guide, for that gateway"""
        certificate, key = make_certificate(self.folder, "gateway")
        (self.folder / "tokens").write_text(f"audit {TOKEN}\n")
        gateway = self.enterContext(Gateway(self.ring, "--tokens", self.folder / "tokens", "--tls-cert", certificate,
                                            "--tls-key", key, trusted=certificate))
        section = GUIDE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
        for old, new in ("https://example.org:8090", gateway.url), ("TOKEN", TOKEN), ("/etc/kubernetes", str(self.folder)):
            section = section.replace(old, new)
        return gateway, re.findall(r"^```\w*\n(.*?)^```", section, re.MULTILINE | re.DOTALL)

    def start_api_server(self, options):
        (self.folder / "policy.json").write_text(json.dumps(POLICY))
        return ApiServer(self.folder, "10.0.0.1", lambda _, *command: self.start(*command, cwd=self.folder, stderr=subprocess.DEVNULL),
                         "--audit-policy-file=policy.json", *options.split())

    @staticmethod
    def create(api, name):
        """Its last event has 1.2 MB."""
        api.kubectl("create", "-f", "-", input=json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name},
                                                           "data": {"text": "x" * 600_000}}))

    def stages(self):
        """How many audit events of Kubernetes there are for each stage."""
        return collections.Counter(json.loads(row["message"])["stage"] for row in rows_of(self.ring))

    def test_kube_apiserver_waits_until_the_gateway_has_stored_its_audit_event(self):
        gateway, (kubeconfig, options) = self.start_gateway("Kubernetes audit events")
        (self.folder / "anel.yaml").write_text(kubeconfig)
        api = self.start_api_server(options)
        for number, victim in enumerate([*self.ring.nodes, *self.ring.nodes], 1):
            victim.kill()
            self.create(api, f"map-{number}")
            self.assertEqual(self.stages()["RequestReceived"], number)
            victim.start()
        wait_until(lambda: self.stages() == {"RequestReceived": 4, "ResponseComplete": 4}, "the ledger has each event once")

        self.ring.stop()
        with subprocess.Popen(["kubectl", f"--kubeconfig={api.kubeconfig}", "create", "configmap", "held"]) as held:
            gateway.wait_for_metric("held_requests", 1, {"Authorization": f"Bearer {TOKEN}"})
            gateway.kill()
            gateway.start()
            self.assertNotEqual(api.try_kubectl("get", "configmap", "held").returncode, 0)
            self.ring.start()
        self.assertEqual((held.returncode, self.stages()["RequestReceived"]), (0, 5))
        wait_until(lambda: self.stages()["ResponseComplete"] == 5, "the request has ended")

        self.ring.stop()
        with subprocess.Popen(["kubectl", f"--kubeconfig={api.kubeconfig}", "create", "configmap", "retried"]):
            try:
                gateway.wait_for_metric("joined_requests_total", 1, {"Authorization": f"Bearer {TOKEN}"})  # after 30 s
            finally:
                self.ring.start()
        self.assertEqual(self.stages()["RequestReceived"], 6)

    def test_the_audit_log_of_kube_apiserver_is_shipped_without_loss(self):
        options, command = self.blocks(AUDIT_LOGS)[:2]
        api = self.start_api_server(options.replace("maxsize=100", "maxsize=2"))
        for number, node in enumerate(self.ring.nodes):
            sender = self.start("bash", "-c", command)
            self.create(api, f"first-{number}")
            wait_until(lambda: self.stages()["ResponseComplete"] == 3 * number + 1, "the sender has caught up", step=0.2)
            node.kill()
            self.create(api, f"second-{number}")
            self.kill(sender)
            self.wait_until_unlocked()
            self.create(api, f"third-{number}")
            node.start()
        self.assertTrue(list(self.folder.glob("app/*.gz")))
        self.start("bash", "-c", command)
        wait_until(lambda: self.stages() == {"RequestReceived": 6, "ResponseComplete": 6}, "the ledger has each event once", step=0.2)

    def test_the_audit_log_of_vault_is_shipped_without_loss(self):
        enable, command = self.blocks(AUDIT_LOGS)[2:]
        self.environment.update(VAULT_ADDR="http://127.0.0.1:8200", VAULT_TOKEN="root")
        vault = self.start("vault", "server", "-dev", "-dev-root-token-id=root", stderr=subprocess.DEVNULL)
        (self.folder / "app.pid").write_text(str(vault.pid))
        wait_until(lambda: self.start("sh", "-c", enable, stderr=subprocess.DEVNULL).wait(TIMEOUT) == 0, "Vault has its audit device", step=1)
        rotate = self.logrotate("vault-audit.log")
        for node in self.ring.nodes:
            sender = self.start("bash", "-c", command)
            wait_until(lambda: rows_of(self.ring), "the sender has begun")
            for step in rotate, node.kill, lambda: self.kill(sender), node.start:
                step()
                self.assertEqual(self.start("vault", "token", "create").wait(TIMEOUT), 0)
            self.wait_until_unlocked()
        self.start("bash", "-c", command)
        written = subprocess.check_output("zcat -f $(ls -r)", shell=True, cwd=self.folder / "app", text=True).splitlines()
        wait_until(lambda: [row["message"] for row in rows_of(self.ring)] == written, "the ledger has each event once")


if __name__ == "__main__":
    os.environ["PATH"] = ":".join(map(str, [*control_plane_folders(), from_conda("vault", "vault=2.0.1"), os.environ["PATH"]]))
    enter_namespaces("--net")
    subprocess.run(["ip", "address", "add", "10.0.0.1/24", "dev", "lo"], check=True)
    unittest.main()
