"""Re-exports the helpers that most tests with real nodes need, so that one import is enough."""

import os
import unittest

from tests.support.harness import (BARE_ENV, BINARIES, REPOSITORY, SEED, TIMEOUT, TimedOut, check_cpu_time,  # noqa: F401
                                   check_memory, enter_namespaces, report_figure, skip_file, try_until, wait_until)
from tests.support.ports import free_ports, free_port_ranges  # noqa: F401
from tests.support.ring import (FAST_FAILOVER, FAST_MODE, TIMEOUT_MS, Dealer, Output, Ring, end_session,  # noqa: F401
                                is_stopped, file_bytes, output_bytes, push_text)

ANELD = os.path.join(BINARIES, "aneld")
main = unittest.main
