"""Tests the status page behind a real TLS proxy, configured as shown in docs/reference/alerts.md."""

import os
import re
import ssl
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.parse
import urllib.request

from tests.support.process import BINARIES, REPOSITORY, Ring, free_ports, main, skip_file, wait_until

CADDY = os.path.join(REPOSITORY, "build", "tools", "usr", "bin", "caddy")
# Its certificate comes from an authority of its own, it changes nothing on this machine, and needs no port below 1024.
FOR_THE_TEST = "{\n    admin off\n    skip_install_trust\n    auto_https disable_redirects\n}\n"


class Proxy(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory(prefix="anel-proxy-")
        self.addCleanup(self.folder.cleanup)
        self.jar = urllib.request.HTTPCookieProcessor()

    def start_caddy(self, node_port):
        """The address of the page as the proxy shows it."""
        with open(os.path.join(REPOSITORY, "docs", "reference", "alerts.md"), encoding="utf-8") as file:
            shown = re.search(r"```\n(anel\.example\.org \{\n.*?)```", file.read(), re.DOTALL).group(1)
        port, = free_ports(1)
        shown = shown.replace("127.0.0.1:8080", f"127.0.0.1:{node_port}")
        shown = shown.replace("anel.example.org {", f"localhost:{port} {{\n    tls internal")
        path = os.path.join(self.folder.name, "Caddyfile")
        with open(path, "w", encoding="utf-8") as file:
            file.write(FOR_THE_TEST + shown)
        log = open(os.path.join(self.folder.name, "log"), "w", encoding="utf-8")
        self.addCleanup(log.close)
        caddy = subprocess.Popen([CADDY, "run", "--config", path], stdout=log, stderr=log,
                                 env=os.environ | {"HOME": self.folder.name, "XDG_DATA_HOME": self.folder.name})
        self.addCleanup(caddy.wait)
        self.addCleanup(caddy.kill)
        return f"https://localhost:{port}/ring"

    def open(self, url):
        root = os.path.join(self.folder.name, "caddy", "pki", "authorities", "local", "root.crt")
        tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=root))
        return urllib.request.build_opener(tls, self.jar).open(url, timeout=20)

    def status(self, url):
        try:
            with self.open(url) as answer:
                return answer.status
        except urllib.error.HTTPError as error:
            return error.code
        except OSError:
            return None  # not yet

    def test_a_remote_browser_keeps_access_after_opening_the_token_link(self):
        with Ring(BINARIES, 1, http=True) as ring:
            ring.wait_healthy()
            proxy = self.start_caddy(ring.http[0])
            wait_until(lambda: self.status(f"{proxy}/readyz") == 200, "the proxy answers")
            self.assertEqual(self.status(f"{proxy}/"), 401)
            link = ring.anel("status", "--page", ring.data).stdout.strip()
            with self.open(proxy + link[link.rindex("/"):]) as page:
                self.assertEqual(page.url, f"{proxy}/", "the address bar shows no token")
            self.assertEqual([(cookie.secure, cookie.path) for cookie in self.jar.cookiejar], [(True, "/ring")],
                             "it is never sent without TLS, or to the host's other applications")
            for name in "", "page.js", "search", "search.js":
                with self.open(f"{proxy}/{name}") as file:
                    targets = re.findall(r'(?:href=|src=|fetchWithToken\()"(?!data:|#)([^"]+)', file.read().decode())
                self.assertTrue(targets, name)
                for url in (urllib.parse.urljoin(file.url, target) for target in targets):
                    self.assertTrue(url.startswith(f"{proxy}/"), url)
                    wanted = 401 if "/search/results" in url else 200  # the page's token shows no text
                    wait_until(lambda url=url: self.status(url) == wanted, f"{url} is served")


if __name__ == "__main__":
    if not os.path.exists(CADDY):
        skip_file("caddy could not be had")
    main()
