#include "anel/error.hpp"

namespace anel::client {

std::string_view name_of(Code code) {
    switch (code) {
        case Code::too_large: return "too_large";
        case Code::malformed: return "malformed";
        case Code::conflict: return "conflict";
        case Code::session_retired: return "session_retired";
        case Code::wrong_name: return "wrong_name";
        case Code::other_ledger: return "other_ledger";
        case Code::other_history: return "other_history";
        case Code::gap: return "gap";
        case Code::hello_first: return "hello_first";
        case Code::no_ring: return "no_ring";
        case Code::too_many_sessions: return "too_many_sessions";
        case Code::shutting_down: return "shutting_down";
        case Code::disk_full: return "disk_full";
        case Code::ledger_away: return "ledger_away";
        case Code::busy: return "busy";
        case Code::unsupported: return "unsupported";
        case Code::unreachable: return "unreachable";
        case Code::needs_key: return "needs_key";
        case Code::handshake: return "handshake";
        case Code::would_block: return "would_block";
        case Code::timeout: return "timeout";
        case Code::closed: return "closed";
        case Code::cannot_start: return "cannot_start";
        case Code::forked: return "forked";
        case Code::idempotency_conflict: return "idempotency_conflict";
        case Code::removed: return "removed";
        case Code::damaged: return "damaged";
        case Code::name_refused: return "name_refused";
        case Code::out_of_order: return "out_of_order";
        case Code::state_damaged: return "state_damaged";
        case Code::state_newer: return "state_newer";
        case Code::state_stale: return "state_stale";
        case Code::state_not_saved: return "state_not_saved";
    }
    return {};
}

std::string to_text(const ClientError& error) {
    const bool is_plain = error.code == Code::closed || error.code == Code::unreachable || error.code == Code::timeout;
    return is_plain ? error.text : std::string{name_of(error.code)} + ": " + error.text;
}

}  // namespace anel::client
