// Maps a read error to an exit code.
#pragma once

#include "common/reading/source.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {

[[nodiscard]] inline int read_exit_code(const ReadError& error) {
    constexpr int exit_no_feed = 4;
    if (error.fault == ReadFault::unreachable) return exit_no_feed;
    return error.fault == ReadFault::no_ledger ? exit_usage : exit_incomplete;
}

}  // namespace anel::command
