#include "ring/tools/gateway/outbox.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/limits.hpp"
#include "common/random_number.hpp"
#include "common/try.hpp"
#include "ring/os/log.hpp"

namespace anel::command {
namespace {

/// Several gateways may have the same tokens, and two clients must not have the same id.
constexpr std::size_t id_suffix_digits = 8;
/// What Client::max_message_bytes() says until a node has answered.
constexpr std::size_t unknown_limit = SIZE_MAX;

HttpAnswer durable_answer(const std::vector<Sequence>& sequences) {
    std::string json = R"({"sequences":[)";
    for (const auto sequence : sequences) {
        json += sequence.value == 0 ? "null" : std::to_string(sequence.value);
        json += ',';
    }
    if (!sequences.empty()) json.pop_back();
    return {200, "application/json", json + "]}\n"};
}

/// Empty for a durable message.
std::string error_text_of(const client::Outcome& outcome) {
    if (const auto* refused = std::get_if<client::Refused>(&outcome)) return to_text(*refused);
    if (const auto* unknown = std::get_if<client::Unknown>(&outcome)) return to_text(*unknown);
    return {};
}

}  // namespace

Outbox::Outbox(HttpServer& server, client::Options client, Limits limits)
    : server_{server}, client_options_{std::move(client)}, limits_{limits} {}

std::size_t Outbox::name_bytes_max(const std::string& prefix) {
    const auto used = prefix.size() + 1 + id_suffix_digits;
    return std::min<std::size_t>(limits::client_id_bytes_max - std::min(used, limits::client_id_bytes_max), 40);
}

client::Expected<Outbox::Sender*> Outbox::sender_named(const std::string& name) {
    auto found = senders_.find(name);
    if (found != senders_.end()) return &found->second;
    auto options = client_options_;
    options.client_id += fmt::format("{}/{:016x}", name, random_number()).substr(0, name.size() + 1 + id_suffix_digits);
    // Only the ring limits a message, and only `limits_` what is held.
    options.message_bytes = unknown_limit;
    options.window_messages = options.window_bytes = SIZE_MAX;
    options.on_settled = [this, name](const client::Settled& run) {
        server_.post([this, name, run] { settle(name, run); });
    };
    options.on_warning = [](const std::string& line) { log_warning("{}", line); };
    options.on_lost = [id = options.client_id](const client::Lost& lost) {
        log_error("client '{}': {}", id, lost.text);
    };
    auto client = ANEL_TRY(client::Client::start(std::move(options)));
    return &senders_.emplace(name, Sender{std::move(client)}).first->second;
}

void Outbox::submit(PostedRequest request) {
    const auto sender = sender_named(request.sender);
    if (!sender) return request.exchange->answer(retry_later(to_text(sender.error())));
    if (join(**sender, request)) return;
    auto split = split_body(request.body, request.format, limits_.body_bytes);
    if (!split) {
        const auto status = split.error().code == ErrorCode::too_large ? 413 : 400;
        return request.exchange->answer(plain_answer(status, split.error().message()));
    }
    if (split->messages.empty()) return request.exchange->answer(durable_answer({}));

    constexpr std::size_t bytes_per_message = 64;  // its view, its sequence, and its header in a batch
    const auto bytes = request.head.size() + request.body.capacity() + split->text->capacity() +
                       split->messages.size() * bytes_per_message;
    if (held_requests_ >= limits_.requests || (held_requests_ > 0 && held_bytes_ + bytes > limits_.bytes))
        return request.exchange->answer(retry_later("too many requests are waiting for the ring"));
    ++held_requests_;
    held_bytes_ += bytes;
    (*sender)->waiting.push_back({std::move(request), std::move(*split), bytes});
    push_waiting(**sender);
}

/// Otherwise each timeout of a sender would add a copy while the ring is away. The first connection is cut, because its
/// peer might still read an answer, and would then count on two copies.
bool Outbox::join(Sender& sender, PostedRequest& retry) {
    for (auto* list : {&sender.pushed, &sender.waiting}) {
        for (auto& held : *list) {
            auto& first = held.request;
            if (!first.exchange->is_abandoned() || first.head != retry.head || first.body != retry.body) continue;
            std::exchange(first.exchange, std::move(retry.exchange))->hang_up();
            ++counters_.joined;
            return true;
        }
    }
    return false;
}

void Outbox::push_waiting(Sender& sender) {
    while (!sender.waiting.empty()) {
        if (sender.client->max_message_bytes() == unknown_limit && !sender.client->ended()) return poll_later();
        const auto next = sender.waiting.begin();
        if (const auto refusal = push(*sender.client, *next)) release(sender.waiting, next, *refusal);
        else sender.pushed.splice(sender.pushed.end(), sender.waiting, next);
    }
}

/// @return the answer if nothing was pushed
std::optional<HttpAnswer> Outbox::push(client::Client& client, Held& held) {
    const auto& messages = held.unpushed.messages;
    const auto limit = client.max_message_bytes();
    const auto large = std::ranges::find_if(messages, [&](std::string_view one) { return one.size() > limit; });
    if (large != messages.end()) {
        return plain_answer(413, fmt::format("message {} has {} bytes; the ring's limit is {}",
                                             large - messages.begin() + 1, large->size(), limit));
    }
    const auto taken = client.post(messages);
    if (!taken) return retry_later(to_text(taken.error()));
    held.taken = *taken;
    held.unsettled = taken->count();
    held.sequences.resize(taken->count());
    if (taken->count() < messages.size())
        held.error = "the client has just moved to a node with a lower limit for a message";
    held.unpushed = {};
    return std::nullopt;
}

/// The library has no callback for a node's first answer.
void Outbox::poll_later() {
    if (std::exchange(is_poll_due_, true)) return;
    server_.post_after(std::chrono::milliseconds{5}, [this] {
        is_poll_due_ = false;
        for (auto& [name, sender] : senders_) push_waiting(sender);
    });
}

void Outbox::settle(const std::string& name, const client::Settled& run) {
    auto& pushed = senders_.at(name).pushed;
    const auto error = error_text_of(run.outcome);
    if (error.empty()) counters_.durable[name] += run.last.value - run.first.value + 1;
    for (auto next = pushed.begin(); next != pushed.end() && next->taken.first <= run.last;) {
        const auto held = next++;
        const auto last = std::min(run.last, held->taken.last);
        for (auto one = std::max(run.first, held->taken.first); one <= last; one = one.next()) {
            --held->unsettled;
            if (!error.empty()) held->error = error;
            if (run.sequences.empty()) continue;
            held->sequences[one.value - held->taken.first.value] = run.sequences[one.value - run.first.value];
        }
        if (held->unsettled > 0) continue;
        // Not 503, which says that nothing was written, and not 500 or 504, after which some senders give up.
        release(pushed, held,
                held->error.empty() ? durable_answer(held->sequences)
                                    : plain_answer(502, "the messages may or may not be stored: " + held->error));
    }
}

void Outbox::release(HeldList& list, HeldList::iterator held, const HttpAnswer& answer) {
    held->request.exchange->answer(answer);
    --held_requests_;
    held_bytes_ -= held->bytes;
    list.erase(held);
}

std::optional<std::string> Outbox::probe(const std::string& sender) {
    const auto own = sender_named(sender);
    if (!own) return to_text(own.error());
    // An idle client is not told of a full disk, for example, so the others are asked, too.
    for (const auto& [name, other] : senders_) {
        if (const auto error = other.client->last_error()) return to_text(*error);
    }
    if ((*own)->client->max_message_bytes() == unknown_limit) return "no node has answered yet";
    return std::nullopt;
}

void Outbox::drop_senders(const std::function<bool(const std::string&)>& is_needed) {
    std::erase_if(senders_, [&](const auto& named) {
        const auto& [name, sender] = named;
        if (!sender.waiting.empty() || !sender.pushed.empty()) return false;
        // A client ends if the ring has forgotten its session, and never follows a ring that was reset. The next request
        // starts a new one.
        const auto error = sender.client->last_error();
        const bool is_stuck = sender.client->ended() || (error && error->code == client::Code::other_ledger);
        if (is_stuck && error) log_warning("replacing client '{}': {}", sender.client->client_id(), to_text(*error));
        return is_stuck || !is_needed(name);
    });
}

void Outbox::close() {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{2};
    for (auto& [name, sender] : senders_) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
        sender.client->close(left, client::OnClose::end_session);
    }
}

}  // namespace anel::command
