"""A QEMU guest with Anel's binaries and a write-logging disk. It runs the shell scripts in this folder."""

import base64
import collections
import pathlib
import platform
import shlex
import subprocess

from tests.support.harness import BINARIES
from tests.ring.ledger.kernels.disk import FILE_SYSTEMS, MARK_BLOCK, Disk
from tests.ring.ledger.kernels.guest import REPOSITORY, TIMEOUT, Guest, skip_file

ANEL_PROGRAMS = [pathlib.Path(BINARIES, name) for name in ("anel", "aneld")]
HERE = pathlib.Path(__file__).resolve().parent

Report = collections.namedtuple("Report", "code output")


def install_qemu():
    """Or skips the test file."""
    if platform.machine() != "x86_64":
        skip_file("the guest runs this machine's programs, and is an amd64")
    if subprocess.run([REPOSITORY / "dev", "install", "guest"], check=False).returncode != 0:
        skip_file("QEMU cannot be had")


def own_release():
    system = platform.freedesktop_os_release()
    if system["ID"] != "debian" or "VERSION_CODENAME" not in system:
        skip_file("this is no release of Debian")
    return system["VERSION_CODENAME"]


def print_table(rows):
    """rows: (file system, kernel, cuts, cuts with faults)"""
    print("\n| file system | kernel | cuts | with faults |\n|---|---|---|---|")
    for row in rows:
        print("|", " | ".join(map(str, row)), "|")


class Machine(Guest):
    def __init__(self, folder, release, programs=(), modules=(), devices=()):
        folder = pathlib.Path(folder)
        stripped = [folder / program.name for program in ANEL_PROGRAMS]
        for program, copy in zip(ANEL_PROGRAMS, stripped):  # the guest starts sooner without their debug information
            subprocess.run(["strip", "-o", copy, program], check=True)
        self.drive = Disk(folder)
        super().__init__(folder, release, [*stripped, *programs], Disk.DRIVE, modules=modules,
                         devices=[*Disk.DEVICES, *devices])

    def run_script(self, name, file_system, until=None, **variables):
        """Runs prelude.sh and then this script. @return what they have reported, by name; "script" is all the rest."""
        variables |= {"MOUNT": FILE_SYSTEMS[file_system][1], "MARK_BLOCK": MARK_BLOCK, "TIMEOUT": TIMEOUT}
        settings = "".join(f"{name}={shlex.quote(str(value))}\n" for name, value in variables.items())
        code, lines = self.run(settings + (HERE / "prelude.sh").read_text() + (HERE / name).read_text(), until)
        reports = {"script": Report(code, "\n".join(line for line in lines if not line.startswith("@report ")).encode())}
        for line in lines:
            if line.startswith("@report "):
                _, what, status, output = line.split(" ")
                reports[what] = Report(int(status), base64.b64decode(output))
        return reports
