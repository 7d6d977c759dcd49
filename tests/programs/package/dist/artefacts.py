"""Locates the release artefacts that `./dev dist` builds."""

import pathlib
import subprocess

from tests.support.harness import REPOSITORY

DIST = REPOSITORY / "build" / "dist"
PROCESSORS = ("amd64", "arm64")
NATIVE = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()


def artefact(pattern):
    found = list(DIST.glob(pattern))
    assert len(found) == 1, f"{DIST} has {len(found)} files {pattern}; run ./dev dist"
    return found[0]


def extract(path, folder):
    subprocess.run(["tar", "--extract", "--file", path, "-C", folder], check=True)


def extract_programs(processor, folder):
    """@return the folder that has the programs"""
    archive = artefact(f"anel-*-linux-{processor}.tar.gz")
    extract(archive, folder)
    return pathlib.Path(folder) / archive.name.removesuffix(".tar.gz") / "bin"
