"""The files that `./dev dist` has made."""

import pathlib
import subprocess
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[1:1] = [str(TESTS / folder) for folder in ("interop", "engine", "kernels")]

DIST = TESTS.parent / "build" / "dist"
PROCESSORS = ("amd64", "arm64")
NATIVE = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()


def artefact(pattern):
    found = list(DIST.glob(pattern))
    assert len(found) == 1, f"{DIST} has {len(found)} files {pattern}; run ./dev dist"
    return found[0]


def extract(path, folder):
    subprocess.run(["tar", "--extract", "--file", path, "-C", folder], check=True)


def extract_programs(processor, folder):
    """@return the folder that has aneld and anel"""
    archive = artefact(f"anel-*-linux-{processor}.tar.gz")
    extract(archive, folder)
    return pathlib.Path(folder) / archive.name.removesuffix(".tar.gz") / "bin"
