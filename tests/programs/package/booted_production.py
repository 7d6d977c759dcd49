#!/usr/bin/python3
"""Follows "Go to production" on a new installation, as root in the container of systemd_test.sh."""

from tests.programs.package.booted_guides import main

UNITS = "aneld@0 aneld@1 aneld@2 anel-signer anel-backup.timer"
DEMO = """mkdir shared_data
aneld --data shared_data --port 5500 2>/dev/null &
anel send --nodes 127.0.0.1:5500 'from the demo'; kill $!; wait $!"""


def follow(operator):
    operator.check(DEMO)
    operator.follow_production()
    operator.check(f"for unit in {UNITS}; do systemctl is-enabled $unit; done", ["enabled"] * len(UNITS.split()))
    operator.check("systemctl is-active anel-signer")
    operator.check('[ "$(systemctl show --value -p NRestarts anel-signer)" = 0 ]')
    operator.check("grep -x \"BACKUP_RETENTION_DAYS='255[5-7]'\" /etc/anel/backup.env")
    operator.check('[ -z "$(find /var/lib/anel ! -user anel)" ]')
    for private in "/etc/anel-signer/signing.key", "/var/lib/anel-signer/heads/checkpoint":
        operator.check(f"runuser -u anel -- cat {private}    # exit code 1")
    operator.check("runuser -u anel -- touch /var/backups/anel/output.txt    # exit code 1")


if __name__ == "__main__":
    main(follow)
