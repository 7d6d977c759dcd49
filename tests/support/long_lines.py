"""Reassembles long lines that were split into several messages, using the script from docs/guides/log-files.md."""

import re
import subprocess
import sys

from tests.support.harness import REPOSITORY
from tests.support.readers import ANEL

MARK = rb"\[anel piece \w+>\w+\] "


def joined_lines(ring):
    guide = (REPOSITORY / "docs/guides/log-files.md").read_text(encoding="utf-8")
    script = re.search(r"(?s)## Long lines.*?```python\n(.*?)```", guide)[1]
    rows = subprocess.check_output([ANEL, "read", ring.data, "--json"])
    return subprocess.check_output([sys.executable, "-c", script], input=rows).split(b"\n")[:-1]
