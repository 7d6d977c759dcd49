"""Polls the JSON data behind a node's status page."""

import json
import urllib.error
import urllib.request

from tests.support.harness import TIMEOUT, wait_until


def wait_picture(port, condition, what, token=""):
    """Polls `/picture`, as the status page does, and returns the first response that meets the condition. It has message
    text only with the search token."""
    request = urllib.request.Request(f"http://127.0.0.1:{port}/picture", headers={"Authorization": f"Bearer {token}"})

    def poll():
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT) as answer:
                picture = json.load(answer)
        except urllib.error.HTTPError:
            return None  # the node's event loop did not respond in time
        return picture if condition(picture) else None
    return wait_until(poll, what, step=0.1)
