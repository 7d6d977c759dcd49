// Maps errors to a node's exit status and final message.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.hpp"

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

/// The next step for a fatal error that has no hint of its own. Errors about the settings, the choice of data folder
/// and a missing log always explain what to do, so they get none.
[[nodiscard]] constexpr std::string_view default_hint(ErrorCode code) {
    if (code == ErrorCode::folder_unusable) return "";
    if (code == ErrorCode::disk_full) return "Free some space, and restart the node";
    switch (exit_code_of(code)) {
        case 10: return "Check dmesg, and fix the disk before you restart the node";
        case 11: return "Keep a copy of the data folder, and run anel verify on it to find the damage";
        case 12: return "Check the data folder with anel doctor, and restart the node";
        case 13: return "Stop the program that uses the port (ss -ltnp shows which), or choose another port";
        case 14: return "Give each node its own id, or leave the id unset";
        case 15: return "Check the servers with anel doctor, and restart the node";
        default: return "";
    }
}

[[nodiscard]] inline ExitStatus exit_status_of(const Error& error) {
    auto text = error.message();
    if (const auto hint = default_hint(error.code); error.hint.text.empty() && !hint.empty())
        text.append(". ").append(hint);
    return {exit_code_of(error.code), std::move(text)};
}

}  // namespace anel
