"""A ring whose nodes have HTTP ports: for the tests of what people and machines see."""

import json
import urllib.error
import urllib.request

from tests.support.harness import TIMEOUT, wait_until


def wait_picture(port, condition, what):
    """Asks a node for its picture of the ring, as the status page does. @return the first one that meets the condition"""
    def look():
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/picture", timeout=TIMEOUT) as answer:
                picture = json.load(answer)
        except urllib.error.HTTPError:
            return None  # its loop is late
        return picture if condition(picture) else None
    return wait_until(look, what, step=0.1)
