#include "anel/client.hpp"

#include <format>
#include <utility>

#include "client/src/checks.hpp"
#include "client/src/keyed_push.hpp"
#include "client/src/shell.hpp"
#include "common/base/try.hpp"

namespace anel::client {

Expected<Client> Client::open(Options options) {
    return Client{ANEL_TRY(Shell::start(std::move(options)).transform_error(cannot_start))};
}

Client::Client(ProcessLocal<Shell> shell) : shell_{std::move(shell)} {}

Outcome Client::send(std::string_view payload, Timestamp timestamp, std::chrono::milliseconds timeout) {
    return shell_->send(payload, timestamp, timeout);
}

Outcome Client::send(std::string_view payload, Timestamp timestamp, std::chrono::milliseconds timeout,
                     std::string_view idempotency_key) {
    if (idempotency_key.empty() || idempotency_key.size() > limits::idempotency_key_bytes_max) {
        return Refused{Code::malformed, std::format("the idempotency key has {} bytes; it must have 1 to {}",
                                                    idempotency_key.size(), limits::idempotency_key_bytes_max)};
    }
    return shell_->send_keyed({"", idempotency_key, 0, ""}, {timestamp, payload}, timeout);
}

std::future<Outcome> Client::push(std::string_view payload, Timestamp timestamp) {
    auto promise = std::make_shared<std::promise<Outcome>>();
    auto future = promise->get_future();
    const auto taken =
        shell_->push({&payload, 1}, timestamp, [promise](const Outcome& outcome) { promise->set_value(outcome); });
    if (!taken) promise->set_value(taken.error());
    return future;
}

std::expected<Ordinal, Refused> Client::push(std::string_view payload, Timestamp timestamp, Callback callback) {
    return shell_->push({&payload, 1}, timestamp, std::move(callback)).transform([](Taken taken) {
        return taken.last;
    });
}

std::expected<Ordinal, Refused> Client::post(std::string_view payload, Timestamp timestamp) {
    return push(payload, timestamp, {});
}

std::expected<Taken, Refused> Client::post(std::span<const std::string_view> payloads, Timestamp timestamp) {
    return shell_->push(payloads, timestamp, {});
}

std::expected<Ordinal, Refused> post_keyed(Client& client, const IdempotencyKey& key,
                                           std::span<const std::string_view> payloads, Timestamp timestamp) {
    if (payloads.size() > limits::batch_messages_max)
        return std::unexpected{Refused{Code::too_large, "one idempotency key covers at most 65535 messages"}};
    std::vector<Message> messages;
    messages.reserve(payloads.size());
    for (const auto payload : payloads) messages.push_back({timestamp, payload});
    return shell_of(client).push_keyed(key, messages);
}

bool Client::wait_for_capacity(std::chrono::milliseconds timeout) { return shell_->wait_for_capacity(timeout); }
Expected<void> Client::flush(std::chrono::milliseconds timeout) { return shell_->flush(timeout); }
bool Client::close(std::chrono::milliseconds timeout, OnClose on_close) { return shell_->close(timeout, on_close); }
const std::string& Client::client_id() const { return shell_->client_id(); }
Instance Client::instance() const { return shell_->get(&Session::instance); }
LedgerId Client::ledger() const { return shell_->get(&Session::ledger); }
std::size_t Client::unsettled() const { return shell_->get(&Session::unsettled_messages); }
std::size_t Client::max_message_bytes() const { return shell_->session_state().message_bytes; }
std::string Client::node() const { return shell_->get(&Session::node); }
std::optional<ClientError> Client::ended() const { return shell_->ended(); }
std::optional<ClientError> Client::last_error() const { return shell_->last_error(); }

bool precedes_session(Client& client, const Durable& stored) {
    return stored.acked_round <= shell_of(client).session_state().session_epoch;
}

}  // namespace anel::client
