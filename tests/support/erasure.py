"""Judges erasures by searching every file, hidden or compressed, for the text."""

import contextlib
import os
import pathlib
import subprocess


def files_with(text, *folders):
    found = []
    for path in (pathlib.Path(parent, name) for folder in folders for parent, _, names in os.walk(folder) for name in names):
        with contextlib.suppress(FileNotFoundError):
            content = path.read_bytes()
            if content.startswith(b"\x28\xb5\x2f\xfd"):
                content += subprocess.run(["zstd", "-dcq"], input=content, capture_output=True, check=False).stdout
            if text in content:
                found.append(str(path))
    return sorted(found)
