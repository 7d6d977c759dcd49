// What the two halves of `anel watch` share: one reads a file, the other the feeds of nodes.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/command/watch/watch_printer.hpp"

namespace anel::command {

inline constexpr std::string_view feed_scheme = "tcp://";

struct WatchOptions {
    std::vector<std::string> where;       ///< a folder or a file; or tcp://host:port of feeds, tried in this order
    std::string key_file;                 ///< empty: none
    std::string from = "end";             ///< start, end, or a number of rounds
    std::optional<std::uint64_t> offset;  ///< instead of `from`
    std::string ledger;                   ///< the ledger to which the offset belongs; empty: any
    bool until_end = false;
    bool position = false;  ///< only print where the end is
    PrintOptions print;
};

/// @return the exit code
int watch_feed(const WatchOptions& options);

}  // namespace anel::command
