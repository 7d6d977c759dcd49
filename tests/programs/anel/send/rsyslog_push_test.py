"""The real rsyslog logs to the PULL port with the action in other-languages.md."""

import pathlib
import re
import subprocess

from tests.docs.recipes_test import RELEASE, libraries_in
from tests.programs.anel.send.plain_sockets_test import GUIDE, WithPull
from tests.support.kubernetes import from_debian
from tests.support.process import main, wait_until


class Rsyslog(WithPull):
    def test_each_line_is_stored_once_through_an_outage(self):
        root = from_debian(f"omczmq-{RELEASE}", RELEASE, "^rsyslog(-czmq)?$")
        self.pull()
        entrance, settings = (pathlib.Path(self.ring.folder, name) for name in ("socket", "rsyslog.conf"))
        action = re.search(r'`(action\(type="omczmq".*?)`', GUIDE)[1].replace("5555", str(self.port))
        settings.write_text(f'module(load="imuxsock" SysSock.Name="{entrance}")\nmodule(load="omczmq")\n{action}')
        command = [root / "usr/sbin/rsyslogd", "-n", "-iNONE", "-f", settings, "-M", next(root.glob("usr/lib/*/rsyslog"))]
        self.addCleanup(self.enterContext(subprocess.Popen(command, env={"LD_LIBRARY_PATH": libraries_in(root)})).kill)
        wait_until(entrance.exists, "rsyslog listens")
        lines = [b"order %d" % number for number in range(2000)]
        for batch, then in (lines[:1000], self.ring.stop), (lines[1000:], self.ring.start):
            subprocess.run(["logger", "--socket", entrance], input=b"\n".join(batch), check=True)
            then()
        wait_until(lambda: re.findall(rb"order \d+", self.ring.output().bytes) == lines, "the ledger has each line once", 0.1)


if __name__ == "__main__":
    main()
