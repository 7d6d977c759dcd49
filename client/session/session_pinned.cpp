// What only the session of a pinned client does.
#include <algorithm>

#include "client/session/session.hpp"

namespace anel::client {

void Session::pin(const Pinned& pinned) {
    instance_ = pinned.instance;
    place_ = pinned.place;
    ledger_ = place_.ledger;
    former_ledgers_ = pinned.former_ledgers;
    if (pinned.purpose == Pinned::Purpose::take) return;
    // No node makes a session, or takes one over, for a hello that says it has pushed something.
    sent_ = {1};
    birth_ = pinned.birth;
    numbering_ = Numbering::inherited;
}

/// The first welcome of a pinned client says where its numbers begin. Every later hello names the birth, even if nothing
/// was pushed. Otherwise the client could take the session back from a stranger, and its numbers would begin elsewhere.
void Session::pin_count(const Welcome& welcome, Actions& actions) {
    count_is_pinned_ = true;
    acked_ = assigned_ = welcome.last;
    sent_ = std::max(welcome.last, ClientSequence{1});
    if (options_.pinned->purpose == Pinned::Purpose::ask) abandon("the client has its answer", actions);
}

Standing Session::standing() const {
    return {.welcomed = count_is_pinned_,
            .birth = birth_,
            .durable = acked_,
            .message_bytes = message_bytes(),
            .place = place_,
            .former_ledgers = former_ledgers_,
            .ended = state_ == LinkState::ended ? std::optional{ended_because_} : std::nullopt};
}

}  // namespace anel::client
