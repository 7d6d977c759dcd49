"""Maintains a copy of the sources with its own build folder, which is kept between runs so that builds are incremental."""

import contextlib
import glob
import os
import shutil
import subprocess

from tests.mutants.catalogue import applied

PARTS = ["CMakeLists.txt", "CMakePresets.json", "common", "ring", "store", "programs", "client", "tests", "docs"]  # tests run the docs' scripts
PRESET = "dev"  # file by file, so a mutant costs one file


class BuildFailed(Exception):
    pass


def _files(top):
    if os.path.isfile(top):
        yield ""
    for folder, folders, names in os.walk(top):
        folders[:] = [name for name in folders if name != "__pycache__"]
        for name in names:
            yield os.path.relpath(os.path.join(folder, name), top)


def _read(path):
    with open(path, "rb") as file:
        return file.read()


def _write_if_different(path, content):
    """What did not change keeps its time, so that it is not built again."""
    if os.path.isfile(path) and _read(path) == content:
        return
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        file.write(content)


def _replace_with_copy(path, of):
    shutil.copy2(of, path + ".part")
    os.replace(path + ".part", path)


class Tree:
    def __init__(self, root, folder):
        self.source = os.path.join(folder, "tree")
        self._unbroken = os.path.join(folder, "unbroken")
        self.binaries = os.path.join(self.source, "build", PRESET, "bin")
        for part in PARTS:
            self._copy(os.path.join(root, part), os.path.join(self.source, part))

    @staticmethod
    def _copy(original, copy):
        wanted = set(_files(original))
        for name in wanted:
            target = os.path.join(copy, name) if name else copy
            _write_if_different(target, _read(os.path.join(original, name) if name else original))
            shutil.copymode(os.path.join(original, name) if name else original, target)
        for name in set(_files(copy)) - wanted:
            os.remove(os.path.join(copy, name))

    def prepare(self, targets):
        """Builds the unbroken copy, and keeps all its files. So nothing has to be built to take a mutant out again."""
        self._run("cmake", "--preset", PRESET, "-DANEL_WERROR=OFF", "-DANEL_PACKAGING=OFF",
                  "-DCMAKE_CXX_FLAGS_DEBUG=-Og", "-DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=mold")
        self.build(targets)
        shutil.rmtree(self._unbroken, ignore_errors=True)
        shutil.copytree(self.source, self._unbroken)

    def build(self, targets):
        if targets:
            self._run("cmake", "--build", "--preset", PRESET, "--parallel", str(os.cpu_count() or 2), "--target", *targets)
        # The linker's output can stay open for a moment after the build, and starting it then fails with ETXTBSY.
        # Nobody has a copy open.
        patterns = ("anel*" if target == "programs" else target for target in targets)
        for program in [path for pattern in patterns for path in glob.glob(os.path.join(glob.escape(self.binaries), pattern))]:
            _replace_with_copy(program, of=program)

    def _run(self, *command):
        done = subprocess.run(command, cwd=self.source, text=True, capture_output=True, check=False)
        if done.returncode != 0:
            errors = [line for line in done.stdout.splitlines() if "error:" in line]
            raise BuildFailed(errors[0] if errors else done.stdout[-300:] + done.stderr[-300:])

    @contextlib.contextmanager
    def broken(self, mutant):
        """The copy with this mutant in it; whole again afterwards."""
        try:
            for edit in mutant.edits:
                path = os.path.join(self.source, edit.file)
                changed = applied(_read(path).decode(), edit)
                if changed is None:
                    raise SystemExit(f"mutants: two edits of {mutant.name} meet in {edit.file}")
                _write_if_different(path, changed.encode())
            yield
        finally:
            self._put_back()

    def _put_back(self):
        # Sources come last: if this is cut short, the next run finds them changed, and builds them again.
        for name in sorted(_files(self._unbroken), key=lambda one: not one.startswith("build/")):
            kept, path = os.path.join(self._unbroken, name), os.path.join(self.source, name)
            if not os.path.exists(path) or os.stat(path).st_mtime_ns != os.stat(kept).st_mtime_ns:
                _replace_with_copy(path, of=kept)
