// Expected errors are values: a Result, or an Error with its code, its cause and a hint. A bug is different: it ends
// the program (common/assert.hpp). An error that nothing can be done about is passed up to the program, which reports
// it once as it exits.
#pragma once

#include <string>
#include <tl/expected.hpp>
#include <utility>

namespace anel {

/// What kind of error it is, for programs. Most come from a node's ledger.
enum class ErrorCode {
    malformed,            ///< bytes that are not what they should be
    too_large,            ///< well formed, but larger than a limit
    unsupported,          ///< a version or a kind that this program does not know
    fenced,               ///< this node has lost the right to write: the segment is sealed, or taken
    try_again,            ///< the ring changed the files while they were read, so start over
    cancelled,            ///< the work is no longer needed, or another process does it
    newer_epoch,          ///< the ledger has a newer epoch than the caller knows
    disk_full,            ///< there is no space, and nothing was decided
    output_full,          ///< the output has to continue in a new file first, and nothing was decided
    io_failed,            ///< the file system refused something that has to work
    sync_failed,          ///< fsync or fdatasync failed, so nothing can be called durable any more
    ledger_damaged,       ///< a decided record cannot be read back
    modified_externally,  ///< something other than the ring changed, shortened, replaced or removed its files
    /// The data folder is missing, is read-only, is on an unsupported file system, or belongs to another ring.
    folder_unusable,
    bad_configuration,  ///< wrong usage or configuration
    address_in_use,     ///< another program has the port
    id_taken,           ///< a live node has this id
    unreachable,        ///< nobody answers there
    log_missing,        ///< the servers do not have the replicated log that this folder belongs to
};

/// What a person can do about an error.
struct Hint {
    std::string text;         ///< empty: nothing is known to help
    std::string for_replica;  ///< what to do instead if the folder is a replica of a replicated log; empty: the same

    // NOLINTBEGIN(google-explicit-constructor): most hints are plain text
    Hint(const char* plain = "") : text{plain} {}
    Hint(std::string plain) : text{std::move(plain)} {}
    // NOLINTEND(google-explicit-constructor)
    Hint(std::string usual, std::string replica) : text{std::move(usual)}, for_replica{std::move(replica)} {}
    friend bool operator==(const Hint&, const Hint&) = default;
};

/// Why something could not be done. Programs decide by the codes. The texts are for people, and may change.
struct Error {
    ErrorCode code = ErrorCode::malformed;
    std::string cause;  ///< what went wrong, where, and what is allowed
    Hint hint{};
    int error_number = 0;  ///< the errno of the system call that failed; 0: none did

    /// Cause and hint in one line.
    [[nodiscard]] std::string message() const { return hint.text.empty() ? cause : cause + ": " + hint.text; }
    friend bool operator==(const Error&, const Error&) = default;
};

/// A value, or why there is none. It has the interface of std::expected: `if (!result) ... result.error().message()`.
template <class T>
using Result = tl::expected<T, Error>;

/// An Error, in the form that converts to any Result.
[[nodiscard]] inline tl::unexpected<Error> failure(ErrorCode code, std::string cause, Hint hint = {}) {
    return tl::unexpected<Error>{Error{code, std::move(cause), std::move(hint)}};
}

/// Combines several lambdas into one visitor: std::visit(Overloaded{[](const Durable&) {...}, [](const auto&) {...}},
/// outcome).
template <class... Handlers>
struct Overloaded : Handlers... {
    using Handlers::operator()...;
};
template <class... Handlers>
Overloaded(Handlers...) -> Overloaded<Handlers...>;

}  // namespace anel
