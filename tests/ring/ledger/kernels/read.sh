# shellcheck shell=dash
# Reports the messages that the disk has after a power cut.
run found anel read --json
