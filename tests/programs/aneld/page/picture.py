"""Takes the README's screenshots of the status page in light and dark mode, on a five-node ring with clients.
Usage: picture.py FOLDER   (./dev pictures)"""

import os
import subprocess
import sys

FOLDER = os.path.abspath(sys.argv[1]) if len(sys.argv) > 1 else sys.exit(__doc__)

from tests.programs.aneld.page.browser import Browser
from tests.support.process import BINARIES, Ring, wait_until

WIDTH, HEIGHT = 1200, 720
# A vote for a candidate that has replaced another one, in a round with a bid of each node.
VOTE = """diagram.rows.findLast((row, index, rows) => index > 60 && index < rows.length - 15 && row.kind === 'hop' &&
    row.open?.bids.length === 5 && row.open.votes.length === 3 && row.open.bids[2].node === row.open.candidate)"""


def clients(ring):
    """Starts the clients of the demo. Each sends one message per second to its own node."""
    return [subprocess.Popen([os.path.join(BINARIES, "anel"), "demo", "--client", str(number), "--nodes", ring.addresses(),
                              "--first-node", str(number), "--together", os.path.join(ring.folder, "start")],
                             stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            for number in range(5)]


def take(ring):
    with Browser() as browser:
        browser.screen(WIDTH, HEIGHT)
        browser.open(ring.page_link())
        wait_until(lambda: browser.ask("document.querySelectorAll('#members .member').length === 5"), "the ring is drawn")
        browser.until(VOTE, "there has been such an election")
        browser.ask(f"stepTo({VOTE}); at('hops').scrollTop -= 80")
        browser.ask("at('warned').hidden = true")  # any warnings are about this machine's disk
        for scheme in ("light", "dark"):
            browser.prefer(color_scheme=scheme, reduced_motion="reduce")
            browser.picture(os.path.join(FOLDER, f"page-{scheme}.png"), whole=False)


if __name__ == "__main__":
    with Ring(BINARIES, 5, settings={"ANEL_HOP_DELAY_MS": "70"}, http=True) as ring:
        ring.wait_healthy()
        people = clients(ring)
        try:
            take(ring)
        finally:
            for one in people:
                one.kill()
                one.wait()
