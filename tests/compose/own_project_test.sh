#!/usr/bin/env bash
# Follows docs/guides/compose-project.md, with the Compose file and the commands of that page.
#
#   own_project_test.sh BIN_DIR    the programs of BIN_DIR put into the image
#
# Exit code 77: no Docker engine answers and we may not start one. Takes down whatever it started, and only that.
set -euo pipefail

[ $# -eq 1 ] || { echo "usage: own_project_test.sh BIN_DIR" >&2; exit 2; }
# shellcheck source=common.sh
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/common.sh"

# block LANGUAGE [NUMBER]
block() { awk -v begin="\`\`\`$1" -v wanted="${2:-1}" '/^```/ { inside = $0 == begin && ++seen == wanted; next } inside' \
    "$root/docs/guides/compose-project.md"; }
# application ARGS: runs anel in another container of the project.
application() { ring run --rm -T --no-deps app "$@" --key /run/secrets/anel_key; }

files=(-f "$stage/compose/elastic.yml")  # it builds the same image as the page's command
build_image "$1"
block yaml | sed "s,localhost/anel:local,$ANEL_IMAGE," >"$stage/project.yml"
files=(-f "$stage/project.yml")
touch "$stage/up"
said=$(eval "$(block console | sed -n 's/^\$ docker compose\(.*\)/ring\1 || exit/p')") || fail "a command of the page fails: $said"
[ "$(tail -n 1 <<<"$said")" = "$(block console | tail -n 1)" ] || fail "the page's commands print: $said"
wait_until "$healthy_within" "the node is not healthy" healthy anel

said=$(ring run --rm -T --no-deps --entrypoint anel anel read anel:7001 2>&1) && fail "another container reads without a key: $said"
[[ $said == *"anel key new"*ANEL_ALLOW_ANONYMOUS* ]] || fail "another container without a key is told: $said"
(cd "$stage" && eval "$(block sh 2 | sed 's/docker compose/ring/')") || fail "the page's command for a key fails"
block yaml 2 | sed "s,^  app:,&\n    image: $ANEL_IMAGE\n    user: '$(id -u)'\n    entrypoint: [anel]," >"$stage/app.yml"
files+=(-f "$stage/app.yml")

ring down
up anel
application send --nodes anel:5001 "from the application"
said=$(application read anel:7001 --raw | xargs)
[ "$said" = "hello, ring from the application" ] || fail "the feed has: $said"
down
say "the service keeps its messages, and other containers can write and read"
