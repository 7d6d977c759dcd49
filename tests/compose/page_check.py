"""The browser's part of page_test.sh. Usage: page_check.py LINK CONTAINER_OF_THE_FIRST_NODE"""

import subprocess
import sys
import urllib.parse

from tests.programs.aneld.page.browser import Browser

link, container = sys.argv[1:]
with Browser() as browser:
    browser.open(link)
    browser.until("document.title === 'Anel: healthy' && /Mensagem: client/.test(document.getElementById('output').innerText)",
                  "the page shows the ring and its messages")
    assert "token" not in browser.ask("location.href")
    subprocess.run(["docker", "kill", container], check=True, stdout=subprocess.DEVNULL)
    browser.until(f"location.port === '{urllib.parse.urlsplit(link).port + 1}' && document.title === 'Anel: 4 of 5 nodes'",
                  "the second node serves the page")
