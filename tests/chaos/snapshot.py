"""Takes a snapshot of a folder without needing support from the file system."""

import os
import pathlib
import shutil
import tempfile


class Snapshot:
    """As on a disk that is put back, each file is the very same file again, with its old bytes. For that the snapshot
    holds a second name of each, in a new folder under `store`. Nothing may write while it is taken or put back."""

    def __init__(self, folder, store):
        self.folder = pathlib.Path(folder)
        names = pathlib.Path(tempfile.mkdtemp(prefix="snapshot-", dir=store))
        paths = sorted(self.folder.rglob("*"))
        self.folders = [path for path in paths if path.is_dir()]
        self.files = {path: (names / str(at), path.read_bytes()) for at, path in enumerate(paths) if path.is_file()}
        for path, (name, _) in self.files.items():
            os.link(path, name)

    def put_back(self):
        for path in sorted(self.folder.rglob("*"), reverse=True):
            if not path.is_dir():
                path.unlink()
            elif path not in self.folders:
                path.rmdir()
        for path in self.folders:
            path.mkdir(exist_ok=True)
        for path, (name, content) in self.files.items():
            name.write_bytes(content)
            os.link(name, path)


def empty(folder):
    shutil.rmtree(folder)
    os.mkdir(folder)
