"""The artefacts of `./dev dist` come with checksums, licences, and the source code that those licences require."""

import gzip
import json
import pathlib
import re
import subprocess
import tarfile
import tempfile
import unittest

from tests.programs.package.dist.artefacts import DIST, PROCESSORS, artefact, extract, extract_programs
from tests.support.harness import REPOSITORY


def names_in(pattern):
    with tarfile.open(artefact(pattern)) as archive:
        return archive.getnames()


class Files(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_each_file_has_its_checksum(self):
        checked = subprocess.check_output(["sha256sum", "--check", "--strict", "SHA256SUMS"], cwd=DIST, text=True)
        self.assertEqual(set(re.findall(r"(?m)^(.*): OK$", checked)), {path.name for path in DIST.iterdir()} - {"SHA256SUMS"})

    def test_the_archives_and_images_have_all_programs(self):
        programs = {"aneld", "anel"}
        for processor in PROCESSORS:
            self.assertEqual({path.name for path in extract_programs(processor, self.folder).iterdir()}, programs)
            extract(artefact(f"anel-*-image-{processor}.tar.gz"), self.folder)
            with tarfile.open(self.folder / "layer.tar") as layer:
                self.assertLessEqual({f"./opt/anel/{name}" for name in programs}, set(layer.getnames()))

    def test_the_binaries_are_static_and_hardened(self):
        for program in (path for name in PROCESSORS for path in extract_programs(name, self.folder).iterdir()):
            headers = subprocess.check_output(["readelf", "-hldW", program], text=True)
            self.assertNotRegex(headers, "INTERP|NEEDED", program)
            for wanted in ("Type: +DYN", "GNU_RELRO", "Flags: NOW", "GNU_STACK .* RW "):
                self.assertRegex(headers, wanted, program)

    def test_every_licence_named_in_a_copyright_file_is_included(self):
        for processor in PROCESSORS:
            licences = extract_programs(processor, self.folder).parent / "licences"
            self.assertEqual((licences.parent / "LICENSE").read_bytes(), (REPOSITORY / "LICENSE").read_bytes())
            texts = "".join(path.read_text(encoding="utf-8") for path in licences.glob("*.copyright"))
            referred = set(re.findall(r"/usr/share/common-licenses/([\w.-]*\w)", texts))
            self.assertIn("LGPL-2.1", referred)
            self.assertEqual([name for name in referred if not (licences / "common-licenses" / name).is_file()], [])
            for name in re.findall(r"anel-\S+\.tar(?:\.gz)?", (licences / "README").read_text(encoding="utf-8")):
                artefact(name)

    def test_the_source_archives_match_the_shipped_versions(self):
        """They are fetched at different moments, and Debian may have made a point release between them."""
        sources = {pathlib.Path(name).name for name in names_in("anel-*-third-party-source.tar")}
        for processor in PROCESSORS:
            build = REPOSITORY / "build" / "static" / processor
            for package in ("sysroot/usr/share/doc/libc6-dev", "busybox/usr/share/doc/libc6", "busybox/usr/share/doc/busybox"):
                with gzip.open(build / package / "changelog.Debian.gz", "rt", encoding="utf-8") as changes:
                    name, version = re.match(r"(\S+) \((?:\d+:)?(\S+)\)", changes.readline()).groups()
                self.assertIn(f"{name}_{version}.dsc", sources, "run ./dev clean")
        self.assertTrue(any(re.match(r"zeromq3_.*\.orig\.", name) for name in sources))

    def test_the_source_archive_includes_the_build_files(self):
        names = {name.split("/", 1)[1] for name in names_in("anel-*-source.tar.gz")}
        self.assertLessEqual({"LICENSE", "dev", ".env", "programs/package/dist/archive.sh", "compose/docker-compose.yml"}, names)

    def test_the_images_are_configured_as_in_the_dockerfile(self):
        dockerfile = (REPOSITORY / "compose" / "Dockerfile").read_text(encoding="utf-8").replace("\\\n", "")
        stage = dockerfile.split(" AS runtime-base\n")[1].split("\nFROM ")[0]
        lines = dict(re.findall(r"(?m)^(USER|ENV|HEALTHCHECK|CMD) (.*)", stage))
        for processor in PROCESSORS:
            extract(artefact(f"anel-*-image-{processor}.tar.gz"), self.folder)
            image = json.loads((self.folder / "config.json").read_bytes())
            settings, health = image["config"], image["config"]["Healthcheck"]
            self.assertEqual(image["architecture"], processor)
            self.assertEqual((settings["User"], settings["Cmd"]), (lines["USER"], json.loads(lines["CMD"])))
            self.assertEqual(settings["Env"][1:], lines["ENV"].split()[1:])  # the first is PATH
            interval, timeout, start = (health[name] // 10**9 for name in ("Interval", "Timeout", "StartPeriod"))
            self.assertEqual(f"--interval={interval}s --timeout={timeout}s --start-period={start}s "
                             f"--retries={health['Retries']} CMD {health['Test'][1]}", " ".join(lines["HEALTHCHECK"].split()))


if __name__ == "__main__":
    unittest.main()
