#include "client/tools/gateway/outbox.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "client/src/clock.hpp"
#include "common/base/random_number.hpp"
#include "common/base/try.hpp"
#include "common/os/log.hpp"
#include "common/protocol/limits.hpp"

namespace anel::command {
namespace {

/// A random suffix keeps client ids unique when several gateways share the same tokens.
constexpr std::size_t id_suffix_digits = 8;
/// The value of Client::max_message_bytes() until a node has responded.
constexpr std::size_t unknown_limit = SIZE_MAX;

/// Returns an empty string if the message is durable.
std::string error_text_of(const client::Outcome& outcome) {
    if (const auto* refused = std::get_if<client::Refused>(&outcome)) return to_text(*refused);
    if (const auto* unknown = std::get_if<client::Unknown>(&outcome)) return to_text(*unknown);
    return {};
}

/// A rate limit is not an outage.
bool has_outage(const client::Client& client) {
    const auto error = client.last_error();
    return error && error->code != client::Code::busy;
}

}  // namespace

const Sha256& Outbox::Held::get_digest() {
    if (!digest) {
        const auto [details, text] = request.body.identity();
        digest = sha256({request.retry_key, details, text});
    }
    return *digest;
}

Outbox::Outbox(HttpServer& server, client::Options client, Limits limits, OnStored on_stored)
    : server_{server}, client_options_{std::move(client)}, limits_{limits}, on_stored_{std::move(on_stored)} {}

std::size_t Outbox::name_bytes_max(const std::string& prefix) {
    const auto used = prefix.size() + 1 + id_suffix_digits;
    return std::min<std::size_t>(limits::client_id_bytes_max - std::min(used, limits::client_id_bytes_max), 40);
}

client::Expected<Outbox::Sender*> Outbox::sender_named(const std::string& name) {
    auto found = senders_.find(name);
    if (found != senders_.end()) return &found->second;
    auto options = client_options_;
    options.client_id += fmt::format("{}/{:016x}", name, random_number()).substr(0, name.size() + 1 + id_suffix_digits);
    options.message_bytes = unknown_limit;  // only the ring's size limit applies
    options.claim_at_start = true;          // to learn that limit
    options.on_settled = [this, name](const client::Settled& run) {
        server_.post([this, name, run] { settle(name, run); });
    };
    options.on_warning = [](const std::string& line) { log_warning("{}", line); };
    options.on_lost = [id = options.client_id](const client::Lost& lost) {
        log_error("client '{}': {}", id, lost.text);
    };
    auto client = ANEL_TRY(client::Client::open(std::move(options)));
    return &senders_.emplace(name, Sender{std::move(client)}).first->second;
}

void Outbox::submit(PostedRequest request) {
    const auto sender = sender_named(request.sender);
    if (!sender) return request.exchange->answer(retry_later(to_text(sender.error())));
    if (join(**sender, request)) return;
    if (request.body.is_taken()) return request.exchange->answer(Receipt{}.answer({}, false));
    const auto bytes = request.retry_key.size() + request.body.bytes();
    const auto limit = limits_.bytes + (bytes <= small_body_bytes ? limits_.small_bytes : 0);
    if (held_requests_ >= limits_.requests || (held_requests_ > 0 && held_bytes_ + bytes > limit))
        return request.exchange->answer(retry_later("too many requests are waiting for the ring"));
    ++held_requests_;
    held_bytes_ += bytes;
    (*sender)->waiting.push_back({std::move(request), bytes});
    push_waiting(**sender);
}

/// If `retry` repeats a pending request that its sender gave up on, merges the two. Without this, each retry during an
/// outage would store the messages again. The original connection is closed without a response, because two successful
/// responses would imply that the messages were stored twice.
bool Outbox::join(Sender& sender, PostedRequest& retry) {
    if (retry.retry_key.empty()) return false;
    const auto identity = retry.body.identity();
    for (auto* list : {&sender.pushed, &sender.waiting}) {
        for (auto& held : *list) {
            auto& first = held.request;
            if (first.retry_key != retry.retry_key || first.body.identity() != identity || !first.awaits_retry())
                continue;
            std::exchange(first.exchange, std::move(retry.exchange))->hang_up();
            ++joined_requests_;
            return true;
        }
    }
    return false;
}

bool Outbox::expects_retry(const std::string& sender) const {
    const auto found = senders_.find(sender);
    const auto is_abandoned = [](const Held& held) { return held.request.awaits_retry(); };
    return found != senders_.end() && (std::ranges::any_of(found->second.pushed, is_abandoned) ||
                                       std::ranges::any_of(found->second.waiting, is_abandoned));
}

void Outbox::push_waiting(Sender& sender) {
    auto& client = sender.client;
    while (!sender.waiting.empty()) {
        if (!client.ended() && (client.max_message_bytes() == unknown_limit || !client.wait_for_capacity({}))) {
            poll_later();
            break;
        }
        const auto next = sender.waiting.begin();
        const bool is_outage = has_outage(client);
        if (const auto kept = find_receipt(client, *next)) {
            if (is_outage) {  // the ring may return from a backup that lacks the messages
                poll_later();
                break;
            }
            auto receipt = **kept;
            receipts_.erase(*kept);
            deliver(sender.waiting, std::move(receipt));
            ++joined_requests_;
        } else if (const auto refusal = push_batch(client, *next)) {
            release(sender.waiting, next, *refusal);
        } else if (next->request.body.is_taken() || !next->error.empty()) {
            sender.pushed.splice(sender.pushed.end(), sender.waiting, next);
        }
    }
    answer_settled(sender);
}

/// Finds the undelivered receipt of the request that this one repeats.
std::optional<KeptReceipts::List::const_iterator> Outbox::find_receipt(const client::Client& client, Held& held) {
    const auto& all = receipts_.all();
    if (all.empty() || held.request.retry_key.empty() || held.pushed > 0 || client.ended()) return std::nullopt;
    const std::pair origin{client.instance(), client.ledger()};
    const auto found = std::ranges::find_if(all, [&](const KeptReceipts::Kept& kept) {
        return kept.origin == origin && kept.request_bytes == held.bytes && kept.digest == held.get_digest();
    });
    return found == all.end() ? std::nullopt : std::optional{found};
}

/// Pushes the request's next batch of messages. Returns an error response only if the request is rejected before any of
/// its messages were pushed.
std::optional<HttpResponse> Outbox::push_batch(client::Client& client, Held& held) {
    const auto batch = held.request.body.take(client.max_message_bytes());
    if (!batch) return plain_answer(413, batch.error().message());
    const auto taken = client.post(batch->messages);
    if (!taken && held.pushed == 0) return retry_later(to_text(taken.error()));
    if (!taken) {
        held.error = to_text(taken.error());
        return std::nullopt;
    }
    if (held.pushed == 0) held.first = taken->first;
    held.pushed += taken->count();
    if (taken->count() < batch->messages.size())
        held.error = "the gateway has just switched to a node with a lower message size limit";
    return std::nullopt;
}

/// We have to poll, because the client library has no callback for a node's first response.
void Outbox::poll_later() {
    if (std::exchange(is_poll_due_, true)) return;
    server_.post_after(std::chrono::milliseconds{5}, [this] {
        is_poll_due_ = false;
        for (auto& [name, sender] : senders_) push_waiting(sender);
    });
}

void Outbox::settle(const std::string& name, const client::Settled& run) {
    auto& sender = senders_.at(name);
    const auto error = error_text_of(run.outcome);
    for (auto* list : {&sender.pushed, &sender.waiting}) {
        for (auto& held : *list) {
            if (held.pushed == 0 || held.first > run.last) break;
            const auto end = std::min(run.last.value + 1, held.first.value + held.pushed);
            for (auto one = std::max(run.first, held.first).value; one < end; ++one) {
                held.receipt.add(run.sequences.empty() ? Sequence{} : run.sequences[one - run.first.value]);
                if (!error.empty()) held.error = error;
            }
        }
    }
    push_waiting(sender);
}

void Outbox::answer_settled(Sender& sender) {
    auto& pushed = sender.pushed;
    while (!pushed.empty() && pushed.front().receipt.count() == pushed.front().pushed) {
        auto& held = pushed.front();
        if (held.error.empty()) {
            on_stored_(held.request, held.pushed);
            const std::pair origin{sender.client.instance(), sender.client.ledger()};
            deliver(pushed, {origin, held.bytes, {}, std::move(held.receipt), held.request.body.irregular()});
        } else {
            // A 503 would imply that nothing was written, and some senders do not retry after a 500 or 504.
            release(pushed, pushed.begin(), plain_answer(502, "the messages may or may not be stored: " + held.error));
        }
    }
}

void Outbox::deliver(HeldList& list, KeptReceipts::Kept kept) {
    auto& held = list.front();
    if (held.request.awaits_retry()) {
        kept.digest = held.get_digest();
        held.request.exchange->on_undelivered([this, kept] { receipts_.add(kept); });
    }
    release(list, list.begin(), kept.receipt.answer(kept.irregular, held.request.wants_all_sequences));
}

void Outbox::release(HeldList& list, HeldList::iterator held, const HttpResponse& answer) {
    held->request.exchange->answer(answer);
    --held_requests_;
    held_bytes_ -= held->bytes;
    list.erase(held);
}

bool Outbox::is_ready() {
    const auto own = sender_named(anonymous_sender);
    if (!own || (*own)->client.max_message_bytes() == unknown_limit) return false;
    // Check the other clients too, because an idle client does not learn about errors such as a full disk.
    return std::ranges::none_of(senders_, [](const auto& named) { return has_outage(named.second.client); });
}

std::chrono::seconds Outbox::longest_wait() const {
    const auto now = std::chrono::steady_clock::now();
    auto oldest = now;
    for (const auto& [name, sender] : senders_) {
        const auto& list = sender.pushed.empty() ? sender.waiting : sender.pushed;
        if (!list.empty()) oldest = std::min(oldest, list.front().since);
    }
    return std::chrono::floor<std::chrono::seconds>(now - oldest);
}

void Outbox::drop_senders(const std::function<bool(const std::string&)>& is_needed) {
    std::erase_if(senders_, [&](const auto& named) {
        const auto& [name, sender] = named;
        if (!sender.waiting.empty() || !sender.pushed.empty()) return false;
        // Also drop clients that cannot recover, because their session has expired or the ring was reset. The sender's
        // next request creates a new client.
        const auto error = sender.client.last_error();
        const bool is_stuck = sender.client.ended() || (error && error->code == client::Code::other_ledger);
        if (is_stuck && error) log_warning("replacing client '{}': {}", sender.client.client_id(), to_text(*error));
        return is_stuck || !is_needed(name);
    });
}

void Outbox::close() {
    const auto until = client::deadline_after(std::chrono::seconds{2});
    for (auto& [name, sender] : senders_) sender.client.close(client::time_until(until), client::OnClose::end_session);
}

}  // namespace anel::command
