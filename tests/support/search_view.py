"""A ring with known rounds and a search view."""

import urllib.parse

from tests.support.keys import RingWithKeys
from tests.support.process import free_ports
from tests.support.reading import KnownRing
from tests.support.ring import HttpRing


class SearchedRing(KnownRing, RingWithKeys):
    get = HttpRing.get

    def __init__(self, output_format="jsonl", **settings):
        self.http = free_ports(1)
        super().__init__(output_format, ANEL_HTTP_PORT=str(self.http[0]), **settings)

    def url(self, **query):
        return f"http://127.0.0.1:{self.http[0]}/search?{urllib.parse.urlencode(query)}"

    def link(self, option):
        """What `anel status --page` or `--search` prints."""
        done = self.anel("status", option, self.data)
        assert done.returncode == 0, done
        return done.stdout.strip()
