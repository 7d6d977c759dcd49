"""Static checks of the files in compose/, which run without Docker. Needs python3-yaml."""

import pathlib
import re
import subprocess
import tempfile
import unittest

import yaml

from tests.support.harness import REPOSITORY

FOLDER = REPOSITORY / "compose"
ALONE = ("elastic.yml", "three-machines.yml", "two-rings.yml")  # the other files extend docker-compose.yml


def documents(name):
    return list(yaml.safe_load_all((FOLDER / name).read_text(encoding="utf-8")))


class Compose(unittest.TestCase):
    def setUp(self):
        self.ours = {f"{path.name}: {name}": service for path in FOLDER.rglob("*.yml")
                     for name, service in documents(path)[0].get("services", {}).items()
                     if "anel" in service.get("image", "")}
        self.assertGreater(len(self.ours), 20, "the files are read")

    def test_the_anel_image_is_never_pulled(self):
        self.assertEqual([name for name, service in self.ours.items() if service.get("pull_policy") != "never"], [])

    def test_one_service_builds_each_image_and_the_others_depend_on_it(self):
        """Builds of one name at once fail with the containerd store, and 1.29 pulls an image that is not there yet."""
        demo = documents("docker-compose.yml")[0]["services"]
        for path in FOLDER.rglob("*.yml"):
            own = documents(path)[0].get("services", {})
            if not own or path.name == "podman.yml":
                continue
            below = {} if path.name in ALONE else demo
            services = below | {name: below.get(name, {}) | service for name, service in own.items()}

            def comes_after(builder, name):
                return name == builder or any(comes_after(builder, other) for other in services[name].get("depends_on", []))
            for image in {service["image"] for service in services.values() if "anel" in service.get("image", "")}:
                users = [name for name, service in services.items() if service.get("image") == image]
                [builder] = [name for name in users if "build" in services[name]]
                self.assertEqual([name for name in users if not comes_after(builder, name)], [], path.name)

    def test_overlays_can_be_combined_without_building_one_name_twice(self):
        built = [service["image"] for name, service in self.ours.items() if "build" in service and not name.startswith(ALONE)]
        self.assertCountEqual(built, set(built))

    def test_the_demo_checks_health_rarely_and_no_client_waits_for_it(self):
        services = documents("docker-compose.yml")[0]["services"]
        self.assertGreaterEqual(int(services["cluster_sync_1"]["healthcheck"]["interval"].removesuffix("s")), 15)
        self.assertNotIn("service_healthy", str(services))

    def test_only_the_demo_image_lacks_nats(self):
        small = [service["image"] for service in self.ours.values() if "PROGRAMS" in service.get("build", {}).get("args", [])]
        self.assertEqual(small, ["${ANEL_DEMO_IMAGE:-localhost/anel-demo:local}"])

    def test_the_released_image_has_each_name_that_the_files_use(self):
        """Otherwise Compose would compile Anel, although the user has loaded the image."""
        script = (REPOSITORY / "programs/package/dist/image.sh").read_text(encoding="utf-8")
        for service in self.ours.values():
            self.assertIn('"' + re.search(r"localhost/[^}]*", service["image"])[0] + '"', script)

    def test_each_folder_of_compose_files_sets_a_project_name(self):
        for folder in FOLDER.parent, FOLDER, FOLDER / "share":
            self.assertRegex((folder / ".env").read_text(encoding="utf-8"), r"(?m)^COMPOSE_PROJECT_NAME=anel")

    def test_each_bind_mount_has_an_selinux_label(self):
        mounts = [mount for path in FOLDER.rglob("*.yml") for service in documents(path)[0].get("services", {}).values()
                  for mount in service.get("volumes", []) if mount[0] in "$./"]
        self.assertTrue(mounts)
        self.assertEqual([mount for mount in mounts if not mount.endswith((":z", ",z"))], [])

    def test_no_port_that_macos_uses_is_published(self):
        published = {re.search(r"(\d+)}?:\d+$", port)[1] for path in FOLDER.rglob("*.yml")
                     for service in documents(path)[0].get("services", {}).values() for port in service.get("ports", [])}
        self.assertIn("5001", published)
        self.assertEqual(published & {"5000", "7000"}, set())

    def test_commands_that_scale_a_running_ring_do_not_rebuild_the_image(self):
        for name in ("elastic.yml", "../docs/guides/containers.md"):
            self.assertTrue("up -d --no-build --scale" in (FOLDER / name).read_text(encoding="utf-8"), name)

    def test_each_anel_service_runs_with_restricted_privileges(self):
        for name, service in self.ours.items():
            with self.subTest(name):
                self.assertEqual([service.get(key) for key in ("read_only", "cap_drop", "security_opt")],
                                 [True, ["ALL"], ["no-new-privileges:true"]])
                self.assertLessEqual({"mem_limit", "pids_limit"}, set(service))
                if "cap_add" in service and service.get("entrypoint", [""])[0] != "as-owner":  # which drops them
                    self.assertEqual(service.get("network_mode"), "none")

    def test_each_node_of_a_fixed_size_ring_knows_the_node_count(self):
        for name, prefix in (("docker-compose.yml", "cluster_sync_"), ("podman.yml", "cluster_sync_"),
                             ("three-machines.yml", "node_")):
            nodes = [service for key, service in documents(name)[0]["services"].items() if key.startswith(prefix)]
            self.assertEqual({node["environment"].get("ANEL_NODES_EXPECTED") for node in nodes}, {len(nodes)}, name)

    def test_the_production_files_choose_fast_mode_and_the_demos_do_not(self):
        for name, node, mode in (("docker-compose.yml", "cluster_sync_5", None), ("podman.yml", "cluster_sync_5", None),
                                 ("elastic.yml", "node", "fast"), ("three-machines.yml", "node_3", "fast")):
            self.assertEqual(documents(name)[0]["services"][node]["environment"].get("ANEL_MODE"), mode, name)

    def test_each_client_of_the_demo_tries_its_own_node_first(self):
        services = documents("docker-compose.yml")[0]["services"]
        for number in range(1, 6):
            command = services[f"client_{number}"]["command"]
            self.assertTrue(command[command.index("--nodes") + 1].startswith(f"cluster_sync_{number}:"), command)

    def test_the_demo_begins_with_the_ring_and_the_guide_lists_its_variables(self):
        demo = documents("docker-compose.yml")[0]
        self.assertEqual(next(iter(demo)), "services")
        self.assertEqual(list(demo["services"])[:10], [f"{kind}_{number}" for kind in ("cluster_sync", "client") for number in range(1, 6)])
        guide = (REPOSITORY / "docs/guides/containers.md").read_text(encoding="utf-8")
        used = re.findall(r"\$\{(\w+?)(?:_[2-5])?[:}]", (FOLDER / "docker-compose.yml").read_text(encoding="utf-8"))
        self.assertEqual([name for name in used if f"`{name}" not in guide], [])

    def test_the_retention_settings_are_passed_to_the_nodes(self):
        for name, node in (("docker-compose.yml", "cluster_sync_5"), ("podman.yml", "cluster_sync_5"),
                           ("elastic.yml", "node"), ("three-machines.yml", "node_3")):
            passed = documents(name)[0]["services"][node]["environment"]
            self.assertLessEqual({"ANEL_RETENTION_BYTES", "ANEL_RETENTION_DAYS", "ANEL_COMPRESS"}, set(passed), name)

    def test_the_elastic_ring_is_fit_for_production(self):
        node = documents("elastic.yml")[0]["services"]["node"]
        for name in "ANEL_FORMAT", "ANEL_OUTPUT_BYTES", "ANEL_OUTPUT_SECONDS", "ANEL_OUTPUT_SECONDS_MIN":
            self.assertIsNone(node["environment"][name])  # so the user's environment decides
        self.assertEqual(node["environment"]["ANEL_FEED_PORT"], 7001)
        self.assertNotIn("ports", node)
        self.assertGreaterEqual(int(node["healthcheck"]["interval"].removesuffix("s")), 10)

    def test_a_node_of_the_demo_chooses_classic_only_for_a_new_ledger(self):
        script = (FOLDER / "demo/aneld").read_text(encoding="utf-8").replace("exec /opt/anel/aneld", "echo $ANEL_FORMAT")
        data = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

        def chosen(**variables):
            return subprocess.check_output(["/bin/sh", "-c", script], env={"ANEL_DATA": data} | variables, text=True).strip()
        self.assertEqual([chosen(), chosen(ANEL_FORMAT=""), chosen(ANEL_FORMAT="jsonl")], ["classic", "classic", "jsonl"])
        (data / ".anel").mkdir()
        (data / ".anel/ledger").touch()
        self.assertEqual([chosen(), chosen(ANEL_FORMAT="jsonl")], ["", "jsonl"])

    def test_the_demo_avoids_default_values_that_podman_compose_cannot_expand(self):
        self.assertEqual(re.findall(r"(\w+): \$\{\1:-", (FOLDER / "docker-compose.yml").read_text(encoding="utf-8")), [])

    def test_the_podman_demo_avoids_features_that_podman_compose_mishandles(self):
        services = documents("podman.yml")[0]["services"]
        self.assertEqual(len(services), 10)
        for name, service in services.items():
            self.assertEqual({"depends_on", "profiles", "network_mode", "build"} & set(service), set(), name)
            for variable, value in service["environment"].items():
                self.assertNotIn("${" + variable, str(value), name)

    def test_the_feed_can_be_read_with_a_key(self):
        services = documents("docker-compose.secure.yml")[0]["services"]
        readers = documents("share/readers.secure.yml")[0]["services"]
        [key] = readers["feed_reader"]["secrets"]
        self.assertIn(key, services["keys"]["command"][-1])


if __name__ == "__main__":
    unittest.main()
