"""What the bench shares with the tests: free ports, and rings of real nodes, from tests/integration/interop."""



from tests.support import ring
from tests.support.harness import BINARIES, REPOSITORY, TimedOut, check_memory, check_timing, wait_until  # noqa: F401
from tests.support.ports import free_ports  # noqa: F401
from tests.support.ring import Dealer  # noqa: F401


def peak_mib(node):
    """The most memory that a node has had (resident)."""
    with open(f"/proc/{node.pid}/status", encoding="ascii") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmHWM")) / 1024


class Ring(ring.Ring):
    DEFAULTS = {}  # as people run it


class HttpRing(Ring):
    def __init__(self, *arguments, **options):
        super().__init__(*arguments, http=True, **options)
