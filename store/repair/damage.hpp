// Tells what is wrong with a ledger from what keeps us from looking at it.
#pragma once

#include <optional>

#include "common/base/result.hpp"

namespace anel {

/// Returns the damage that a read has met as a finding, or nullopt if it has succeeded.
/// Fails with any error of `read` that shows no damage, such as `io_failed`.
template <class T>
Result<std::optional<Error>> damage_in(const Result<T>& read) {
    if (read) return std::nullopt;
    const auto code = read.error().code;
    if (code == ErrorCode::ledger_damaged || code == ErrorCode::modified_externally) return read.error();
    return std::unexpected{read.error()};
}

}  // namespace anel
