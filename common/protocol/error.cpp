#include "anel/error.hpp"

#include <array>
#include <utility>

namespace anel::client {
namespace {

/// The order must match Code.
// clang-format off
constexpr auto code_names = std::to_array<std::string_view>({
    "too_large", "malformed", "conflict", "session_retired", "wrong_name", "other_ledger", "other_history", "gap",
    "hello_first", "no_ring", "too_many_sessions", "shutting_down", "disk_full", "ledger_away", "needs_key", "busy",
    "unknown", "unsupported", "unreachable", "handshake", "would_block", "timeout", "closed", "cannot_start",
    "forked", "idempotency_conflict", "removed", "damaged", "name_refused", "out_of_order", "state_damaged",
    "state_newer", "state_stale", "state_not_saved"});
// clang-format on
static_assert(code_names.size() == std::to_underlying(Code::state_not_saved) + 1);

}  // namespace

std::string_view name_of(Code code) { return code_names.at(static_cast<std::size_t>(code)); }

std::string to_text(const ClientError& error) {
    const bool is_plain = error.code == Code::closed || error.code == Code::unreachable || error.code == Code::timeout;
    return is_plain ? error.text : std::string{name_of(error.code)} + ": " + error.text;
}

}  // namespace anel::client
