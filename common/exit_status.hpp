// Maps errors to a node's exit status and final message.
#pragma once

#include <string>

#include "common/result.hpp"

namespace anel {

struct ExitStatus {
    int exit_code = 0;
    std::string text;  ///< empty if the node was asked to stop
};

/// docs/reference/exit-codes.md lists the exit codes.
[[nodiscard]] constexpr int exit_code_of(ErrorCode code) {
    switch (code) {
        case ErrorCode::sync_failed: return 10;
        case ErrorCode::ledger_damaged: return 11;
        case ErrorCode::modified_externally:
        case ErrorCode::folder_unusable:
        case ErrorCode::io_failed:
        case ErrorCode::disk_full: return 12;
        case ErrorCode::address_in_use: return 13;
        case ErrorCode::id_taken: return 14;
        case ErrorCode::unreachable: return 15;
        case ErrorCode::bad_configuration:
        case ErrorCode::log_missing: return 2;
        case ErrorCode::malformed:
        case ErrorCode::too_large:
        case ErrorCode::unsupported: return 11;
        case ErrorCode::epoch_must_end:
        case ErrorCode::try_again:
        case ErrorCode::cancelled:
        case ErrorCode::newer_epoch:
        case ErrorCode::output_full: return 12;
    }
    return 12;
}

[[nodiscard]] inline ExitStatus exit_status_of(const Error& error) {
    return {exit_code_of(error.code), error.message()};
}

}  // namespace anel
