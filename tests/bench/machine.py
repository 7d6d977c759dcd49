"""Describes the machine, the revision and the peers of a run, and refuses a run whose figures would mislead."""

import datetime
import json
import os
import pathlib
import platform
import re
import subprocess

from tests.bench import peers
from tests.support.harness import REPOSITORY


def printed(*command):
    """Returns an empty string if the command is not installed."""
    try:
        return subprocess.run(command, capture_output=True, text=True, check=False, cwd=REPOSITORY).stdout.strip()
    except FileNotFoundError:
        return ""


def field(path, name):
    found = re.search(rf"(?m)^{name}\s*: *(.*)", pathlib.Path(path).read_text(encoding="utf-8"))
    return found[1] if found else ""


def file_system(path):
    """For example "ext4 with a journal, on /dev/sda1". A loop device is followed down to the file system that holds it."""
    kind = printed("findmnt", "--noheadings", "--output", "FSTYPE", "--target", path).split("\n")[-1]
    number = os.stat(path).st_dev
    device = pathlib.Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()
    journal = pathlib.Path("/sys/fs/ext4", device.name, "journal_task")
    if journal.exists():
        kind += " without a journal" if journal.read_text().strip() == "<none>" else " with a journal"
    if (device / "loop").exists():
        image, direct = ((device / "loop" / name).read_text().strip() for name in ("backing_file", "dio"))
        below = f", whose image is on {file_system(image)}" if os.path.exists(image) else ""
        return f"{kind}, on a loop device with {'direct' if direct == '1' else 'buffered'} I/O{below}"
    return f"{kind}, on `/dev/{device.name}`" if device.exists() else kind


def unfit(place, pages):
    """Returns the reason why a run here must not be published, if there is one."""
    for finding in json.loads(printed(place.program("anel"), "doctor", "--json", place.work))["findings"]:
        if finding["what"] == "power cut":
            return f"{finding['text']}. Use --folder to measure on a file system that is safe."
    if printed("git", "status", "--porcelain", "--untracked-files=no", "--", ".", *(f":!{name}" for name in pages)):
        return "the pages name the revision that was measured, so commit your changes first"
    return None


def described(place):
    memory_kib = int(field("/proc/meminfo", "MemTotal").split()[0])
    virtual = "virtual " if "hypervisor" in field("/proc/cpuinfo", "flags") else ""
    return {
        "Run": f"{datetime.date.today()}, revision {printed('git', 'rev-parse', '--short=8', 'HEAD') or 'unknown'}"
               + (" (`--quick`, so these figures are only placeholders)" if place.quick else ""),
        "Machine": f"{os.cpu_count()} {virtual}cores, {field('/proc/cpuinfo', 'model name') or platform.machine()}, "
                   f"{memory_kib / 2**20:.0f} GiB of memory",
        "System": f"{platform.freedesktop_os_release()['PRETTY_NAME']}, Linux {platform.release().split('-')[0]}",
        "File system": file_system(place.work),
        "Peers": f"Redis {peers.Redis.version()}, SQLite {printed('pkg-config', '--modversion', 'sqlite3')}, "
                 f"NATS {peers.Nats.version()}, etcd {peers.Etcd.version()}",
    }
