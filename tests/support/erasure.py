"""Judges erasures by searching every file, hidden or compressed, for the text."""

import base64
import contextlib
import os
import pathlib
import re
import subprocess

from tests.support.readers import ANEL


def files_with(text, *folders):
    found = []
    for path in (pathlib.Path(parent, name) for folder in folders for parent, _, names in os.walk(folder) for name in names):
        with contextlib.suppress(FileNotFoundError):
            content = path.read_bytes()
            if content.startswith(b"\x28\xb5\x2f\xfd"):
                content += subprocess.run(["zstd", "-dcq"], input=content, capture_output=True, check=False).stdout
            encoded = re.findall(rb'"message_base64":"((?:[\w+/=]{4})*)', content)
            if text in content or any(text in base64.b64decode(one) for one in encoded):
                found.append(str(path))
    return sorted(found)


def follow(command):
    """Runs a command line that an error has suggested, and returns its output."""
    environment = os.environ | {"PATH": f"{os.path.dirname(ANEL)}:{os.environ['PATH']}"}
    done = subprocess.run(["bash", "-eo", "pipefail", "-c", command], env=environment, capture_output=True, check=False)
    assert done.returncode == 0, done
    return done.stdout


def delete_named(errors):
    """Deletes what `anel erase` says to delete, and returns those paths."""
    named = re.findall(r"anel erase: (.*) may still have the text; delete it", errors)
    subprocess.run(["rm", "-rf", *named], check=True)
    return named
