#!/bin/sh
# quietly.sh COMMAND...: runs a node or a client of the Compose demo. Like `anel up`, it shows each warning once for the whole
# ring, so that the terminal has room for the rounds. If ANEL_LOG is set, it shows a node's complete log at that level.
# shellcheck source=advice.sh
. /opt/demo/advice.sh

# Warnings have the same topic if they differ only in numbers, or in the counts after a semicolon.
topic_of() { printf %s "${1%%;*}" | tr -d '0-9' | md5sum | cut -c1-32; }

show_log() {
    while IFS= read -r line; do
        case $line in
        # A node may warn about the file before it next writes, and exits.
        "aneld: output.txt "* | *" W "*"/output.txt is missing"* | *" W "*"/output.txt was replaced"*)
            cause="output.txt ${line#*output.txt }"
            advise "${cause%%[:.] *}. Run 'docker compose stop && docker compose up': the demo repairs it, or says why not" ;;
        "aneld: "*"anel repair"* | "aneld: "*"run anel reset"*) advise "$line" ;;
        *"; still trying") if ! was_said advice && is_first outage; then printf '%s\n' "$line"; fi ;;
        *) if [ -n "${ANEL_LOG:-}" ] || is_first "$(topic_of "$line")"; then printf '%s\n' "$line"; fi ;;
        esac
    done
}

log=/dev/shm/log
[ -p $log ] || mkfifo $log
show_log <$log >&2 &
ANEL_LOG=${ANEL_LOG:-warn} "$@" 2>$log &
program=$!
finish() {
    wait $program
    code=$?
    wait # for the last line of the log
    exit $code
}
trap 'kill $program; finish' TERM INT
finish
