// Pushes with an idempotency key. Any node answers a repeat as it answered the original, so the session simply resends
// them on each new link.
#include <fmt/format.h>

#include "client/src/session/session.hpp"

namespace anel::client {
namespace {

/// Each push gets its own reply, and a node drops the replies that do not fit into its send queue.
constexpr std::size_t keyed_in_flight_max = 128;

}  // namespace

Ordinal Session::add_keyed(const IdempotencyKey& key, const std::vector<Message>& messages) {
    if (!open_.empty()) seal_open();  // the ordinals of a batch are consecutive
    last_ordinal_ = last_ordinal_.next();
    auto& keyed = keyed_[last_ordinal_];
    keyed.frame = Blob::of(encode_keyed_push(options_.client_id, last_ordinal_.value, key, messages));
    for (const auto& message : messages)
        keyed.largest_payload = std::max(keyed.largest_payload, message.payload.size());
    ++unsettled_messages_;
    unsettled_bytes_ += keyed.frame.size();
    return last_ordinal_;
}

bool Session::may_send_keyed() const {
    return keyed_in_flight_.size() < std::min({keyed_.size(), keyed_in_flight_max, slow_start_.frames_max()});
}

void Session::send_keyed(Actions& actions) {
    for (auto next = keyed_.begin(); may_send_keyed();) {
        const auto ordinal = next->first;
        auto& keyed = next++->second;
        if (keyed_in_flight_.contains(ordinal)) continue;
        const auto too_large = [](const char* what, std::size_t bytes, std::size_t limit) {
            return ClientError{Code::too_large, fmt::format("{} has {} bytes; the limit is {}", what, bytes, limit)};
        };
        if (keyed.largest_payload > node_limits_.message_bytes) {
            abandon_keyed(ordinal, too_large("a message", keyed.largest_payload, node_limits_.message_bytes), actions);
        } else if (keyed.frame.size() > node_limits_.keyed_batch_bytes()) {
            abandon_keyed(ordinal, too_large("the batch", keyed.frame.size(), node_limits_.keyed_batch_bytes()),
                          actions);
        } else {
            keyed.was_sent = true;
            keyed_in_flight_.insert(ordinal);
            actions.emplace_back(SendFrame{link(), keyed.frame});
        }
    }
}

void Session::settle_keyed(Settled settled, Actions& actions) {
    --unsettled_messages_;
    unsettled_bytes_ -= keyed_.at(settled.first).frame.size();
    keyed_.erase(settled.first);
    keyed_in_flight_.erase(settled.first);
    actions.emplace_back(std::move(settled));
}

void Session::abandon_keyed(Ordinal ordinal, const ClientError& error, Actions& actions) {
    const bool may_be_stored = keyed_.at(ordinal).was_sent;
    settle_keyed({ordinal, ordinal, may_be_stored ? Outcome{Unknown{error}} : Outcome{Refused{error}}}, actions);
}

}  // namespace anel::client
