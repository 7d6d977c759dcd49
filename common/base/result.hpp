// Error handling. Expected errors are returned as a Result, whose Error has a code, a cause and a hint. Unrecoverable
// errors propagate to the top level, where they are reported once before the program exits. Bugs abort the program
// instead (common/base/assert.hpp).
#pragma once

#include <expected>
#include <string>
#include <utility>
#include <variant>

namespace anel {

/// The machine-readable kind of an error. Most of these originate in the ledger.
enum class ErrorCode {
    malformed,            ///< the data cannot be parsed
    too_large,            ///< well formed, but larger than a limit
    unsupported,          ///< unknown version or message kind
    epoch_must_end,       ///< this node can no longer write in this epoch; the cause explains why
    try_again,            ///< the files changed while they were being read, so retry the operation
    cancelled,            ///< the work is no longer needed, or another process is doing it
    newer_epoch,          ///< the ledger has advanced past the caller's epoch
    disk_full,            ///< the disk is full; no round was committed
    output_full,          ///< the output file must be rotated before the round can be committed
    io_failed,            ///< a required file system operation failed
    sync_failed,          ///< fsync or fdatasync failed, so durability can no longer be guaranteed
    ledger_damaged,       ///< a decided record cannot be read back
    modified_externally,  ///< something other than the ring changed, shortened, replaced or removed its files
    /// The data folder is missing, is read-only, is on an unsupported file system, or belongs to another ring.
    folder_unusable,
    bad_configuration,  ///< invalid usage or configuration
    address_in_use,     ///< another program is using the port
    id_taken,           ///< a live node has this id
    unreachable,        ///< the peer is not responding
    log_missing,        ///< the servers do not have the replicated log that this folder belongs to
};

/// Advice to the user on how to fix an error.
struct Hint {
    std::string text;           ///< empty if there is no advice
    std::string for_replica;    ///< if not empty, replaces `text` when the folder is a replica
    bool has_own_line = false;  ///< print the hint on a separate line; used for long hints

    // NOLINTBEGIN(google-explicit-constructor): most hints are plain text
    Hint(const char* plain = "") : text{plain} {}
    Hint(std::string plain) : text{std::move(plain)} {}
    // NOLINTEND(google-explicit-constructor)
    Hint(std::string usual, std::string replica) : text{std::move(usual)}, for_replica{std::move(replica)} {}
    [[nodiscard]] static Hint on_own_line(std::string advice) {
        Hint hint{std::move(advice)};
        hint.has_own_line = true;
        return hint;
    }
    friend bool operator==(const Hint&, const Hint&) = default;
};

/// Callers must only depend on `code`. The texts are meant for users, and may change.
struct Error {
    ErrorCode code = ErrorCode::malformed;
    std::string cause;  ///< what went wrong, where, and what is allowed
    Hint hint{};
    int error_number = 0;  ///< the errno of the failed system call, or 0

    /// Returns the cause and the hint as one line.
    [[nodiscard]] std::string message() const { return hint.text.empty() ? cause : cause + ": " + hint.text; }
    friend bool operator==(const Error&, const Error&) = default;
};

/// Holds either a value or an Error.
///
/// A header that other folders use names the codes that each function can return: "Fails with `disk_full`", or "Fails
/// like make_folder()". Codes that apply to a whole class or header are named once, in its comment: "All functions can
/// fail with ...". A function's own comment adds to those, unless it says "only". Any system call that reports ENOSPC
/// or EDQUOT can turn `io_failed` into `disk_full`, so the comments name `disk_full` only where it is to be expected.
template <class T>
using Result = std::expected<T, Error>;

/// Creates an Error that converts to any Result type.
[[nodiscard]] inline std::unexpected<Error> failure(ErrorCode code, std::string cause, Hint hint = {}) {
    return std::unexpected<Error>{Error{code, std::move(cause), std::move(hint)}};
}

/// Combines several lambdas into one visitor for std::visit.
template <class... Handlers>
struct Overloaded : Handlers... {
    using Handlers::operator()...;
};

template <class... Kinds>
[[nodiscard]] bool is_one_of(const auto& variant) {
    return (std::holds_alternative<Kinds>(variant) || ...);
}

}  // namespace anel
