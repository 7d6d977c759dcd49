// Pushes with an idempotency key. Any node answers a repeat as it answered the original, so the session simply resends
// them on each new link.

#include <format>

#include "client/src/session/session.hpp"

namespace anel::client {
namespace {

/// Far below the number of unanswered pushes at which a node says `busy`.
constexpr std::size_t keyed_in_flight_max = 4096;
/// A larger push goes in a frame of its own.
constexpr std::size_t keyed_batch_bytes_max = 256 * 1024;

}  // namespace

Ordinal Session::add_keyed(const IdempotencyKey& key, const std::vector<Message>& messages, bool is_prompt) {
    if (!open_.empty()) seal_open();  // the ordinals of a batch are consecutive
    last_ordinal_ = last_ordinal_.next();
    auto& keyed = keyed_[last_ordinal_];
    keyed.frame = Blob::of(encode_keyed_push(options_.client_id, last_ordinal_.value, key, messages));
    for (const auto& message : messages)
        keyed.largest_payload = std::max(keyed.largest_payload, message.payload.size());
    regrouping_.added(is_prompt);
    ++unsettled_messages_;
    unsettled_bytes_ += keyed.frame.size();
    return last_ordinal_;
}

/// Like other messages, they go out at once if none is in flight. Otherwise, they wait for an ack or a full batch.
std::size_t Session::keyed_to_send() const {
    const std::size_t in_flight = keyed_in_flight_.size();
    const std::size_t allowed = std::min({keyed_.size(), keyed_in_flight_max, slow_start_.frames_max()});
    const std::size_t count = allowed - std::min(allowed, in_flight);
    return count >= node_limits_.keyed_batch_pushes || (in_flight == 0 && !regrouping_.due()) ? count : 0;
}

std::optional<ClientError> Session::why_keyed_too_large(const Keyed& keyed) const {
    const auto too_large = [](const char* what, std::size_t bytes, std::size_t limit) {
        return ClientError{Code::too_large, std::format("{} has {} bytes; the limit is {}", what, bytes, limit)};
    };
    if (keyed.largest_payload > node_limits_.message_bytes)
        return too_large("a message", keyed.largest_payload, node_limits_.message_bytes);
    if (keyed.frame.size() > node_limits_.keyed_batch_bytes())
        return too_large("the batch", keyed.frame.size(), node_limits_.keyed_batch_bytes());
    return std::nullopt;
}

void Session::send_keyed(Actions& actions) {
    std::vector<Blob> batch;
    std::size_t bytes = 0;
    const auto send_batch = [&] {
        if (batch.empty()) return;
        actions.emplace_back(SendFrame{
            link(), batch.size() == 1 ? batch.front() : Blob::of(encode_keyed_batch(options_.client_id, batch))});
        batch.clear();
        bytes = 0;
    };
    auto next = keyed_.begin();
    for (auto left = keyed_to_send(); left > 0 && next != keyed_.end();) {
        auto& [ordinal, keyed] = *next++;
        if (keyed_in_flight_.contains(ordinal)) continue;
        if (const auto error = why_keyed_too_large(keyed)) {
            abandon_keyed(ordinal, *error, actions);
            continue;
        }
        if (batch.size() == node_limits_.keyed_batch_pushes || bytes + keyed.frame.size() > keyed_batch_bytes_max)
            send_batch();
        batch.push_back(keyed.frame);
        bytes += keyed.frame.size();
        keyed.was_sent = true;
        keyed_in_flight_.insert(keyed_in_flight_.end(), ordinal);
        --left;
    }
    send_batch();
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
