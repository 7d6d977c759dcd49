#!/bin/sh
# Runs `anel` or `aneld` in three-machines.yml, whichever name it was called by, with the servers' login in ANEL_LEDGER.
ANEL_LEDGER=$(echo "$ANEL_LEDGER" | sed -E "s#//|,#&anel:$(cat /logins/password)@#g") exec "/opt/anel/${0##*/}" "$@"
