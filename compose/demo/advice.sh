# shellcheck shell=sh
# Lets the containers of the Compose demo say each thing only once. `setup` clears their memory at each `up`.

run="docker compose stop && docker compose run --rm --no-deps cluster_sync_1"

was_said() { [ -d "/demo/owner/said.$1" ]; }
# is_first TOPIC: fails if a container has already spoken about this.
is_first() { mkdir "/demo/owner/said.$1" 2>/dev/null || ! was_said "$1"; }

# advise TEXT: prints what to do about the data folder, with a command that works in Compose.
advise() {
    is_first advice || return 0
    printf '%s\n' "$1" | sed -E "s/(stop all nodes and )?(run|with|too:) anel /\2 $(echo "$run" | sed 's/&/\\&/g') anel /g"
}
