#!/bin/sh
# The core is pure, and dependencies point one way: common <- ring/core <- ring/{ledger,transport} <-
# ring/{inspect,feed,replicated,daemon} <- ring/status <- aneld; the client library needs common alone; nobody includes tests/. System headers are visible without linking,
# so a grep has to say so.
# Usage: check_arrows.sh ROOT
set -u
cd "${1:?the root of the repository}" || exit 2
bad=0

sources() { # the C++ files of files and folders that exist
    for folder in "$@"; do
        if [ -e "$folder" ]; then find "$folder" -type f \( -name '*.hpp' -o -name '*.cpp' -o -name '*.h' \); fi
    done
}

# refuse WHY PATTERN FOLDER...: no line of the code there, comments aside, matches the extended regular expression.
refuse() {
    why=$1 pattern=$2
    shift 2
    # One process for all files: a busy machine forks slowly.
    found=$(sources "$@" | sort | xargs -r grep -nE "$pattern" /dev/null |
        sed 's,//.*,,' | grep -E "^[^:]*:[0-9]+:.*($pattern)")
    if [ -n "$found" ]; then
        printf '%s:\n%s\n' "$why" "$found"
        bad=1
    fi
}

refuse 'the core knows no socket, file, clock, thread, logger, environment or randomness of its own' \
    'zmq|fstream|<thread>|::now\(|random_(device|number)|getenv|mutex|<atomic>|<future>|<filesystem>|<iostream>|<unistd|<fcntl|<sys/|spdlog|[^_]rand\(|fopen|std::thread|sleep_for|CLOCK_|(^|[^_[:alnum:]])time\(' \
    ring/core
refuse 'common is words: no socket, thread or clock in it' 'zmq|<thread>|::now\(|getenv|<mutex>|spdlog' common
# The core may include the rest of common, so randomness must not reach it that way.
# shellcheck disable=SC2046
refuse 'only common/random_number.hpp has randomness' 'random_(device|number)' \
    $(sources common | grep -vx common/random_number.hpp)

includes() { printf '#[[:space:]]*include[[:space:]]*"(%s)' "$1"; }
refuse 'common includes nothing but common' "$(includes 'ring/|client/|tests/')" common
refuse 'ring/core includes common alone' "$(includes 'ring/(ledger|inspect|transport|feed|replicated|daemon|status)|client/')" ring/core
refuse 'ring/ledger includes common and ring/core alone' "$(includes 'ring/(inspect|transport|feed|replicated|daemon|status)|client/')" ring/ledger
refuse 'ring/transport includes common and ring/core alone' "$(includes 'ring/(ledger|inspect|feed|replicated|daemon|status)|client/')" ring/transport
refuse 'ring/inspect looks at files alone' "$(includes 'ring/(transport|feed|replicated|daemon|status)|client/')" ring/inspect
refuse 'ring/feed knows no loop of a node' "$(includes 'ring/(daemon|status)|client/')" ring/feed
refuse 'ring/replicated knows no loop of a node' "$(includes 'ring/(feed|daemon|status)|client/')" ring/replicated
refuse 'ring/daemon knows neither files nor the status page' "$(includes 'ring/(ledger|inspect|feed|status)|client/')" ring/daemon
refuse 'ring/status knows no client' "$(includes 'client/')" ring/status
# The rooms of the ledger build on each other: disk, output, journal, and what a node calls.
refuse 'ring/ledger/disk is the lowest room' "$(includes 'ring/ledger/(output/|journal/|[a-z_]+\.)')" ring/ledger/disk
refuse 'ring/ledger/output builds on disk alone' "$(includes 'ring/ledger/(journal/|[a-z_]+\.)')" ring/ledger/output
refuse 'ring/ledger/journal builds on disk and output alone' "$(includes 'ring/ledger/[a-z_]+\.')" ring/ledger/journal
# The library is what people build into their programs; the commands know the ring too.
refuse 'the client library includes common alone' "$(includes 'ring/|client/command/')" client/*.?pp client/session client/outbox
refuse 'nobody includes tests/' "$(includes 'tests/')" common ring client
# "../x.hpp" and "x.hpp" would hide an arrow from the rules above.
refuse 'includes name the path from the root' '#[[:space:]]*include[[:space:]]*"([^/"]*"|\.)' common ring client
exit $bad
