#include "programs/anel/gateway/outbox.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "client/src/clock.hpp"
#include "client/src/keyed_push.hpp"
#include "common/base/random_number.hpp"
#include "common/base/try.hpp"
#include "common/os/log.hpp"
#include "common/protocol/limits.hpp"

namespace anel::command {
namespace {

/// Fluent Bit 5.1.1 resends its batch if a response exceeds 4,096 bytes. We stay below that size, with room for headers
/// that a proxy may add.
constexpr std::size_t receipt_bytes_max = 3584;

std::string sequence_json(std::uint64_t sequence) { return sequence == 0 ? "null" : std::to_string(sequence); }

}  // namespace

void Receipt::add(Sequence sequence) {
    if (runs_.empty() || runs_.back().at(runs_.back().count) != sequence.value) runs_.push_back({sequence.value});
    ++runs_.back().count;
    ++count_;
}

std::function<std::string()> Receipt::list() const {
    return [runs = runs_, run = std::size_t{0}, index = std::uint64_t{0}, end = "]}\n"]() mutable {
        std::string part;
        while (run < runs.size() && part.size() <= receipt_bytes_max) {
            if (run > 0 || index > 0) part += ',';
            part += sequence_json(runs[run].at(index));
            index = (index + 1) % runs[run].count;
            if (index == 0) ++run;
        }
        if (run == runs.size()) part += std::exchange(end, "");
        return part;
    };
}

HttpResponse Receipt::answer(const Body::Irregular& irregular, bool lists_all) const {
    auto summary = std::format(R"({{"count":{},"first_sequence":{},"last_sequence":{})", count_,
                               sequence_json(runs_.empty() ? 0 : runs_.front().first),
                               sequence_json(runs_.empty() ? 0 : runs_.back().at(runs_.back().count - 1)));
    if (irregular.oversized > 0) summary += std::format(R"(,"oversized":{})", irregular.oversized);
    if (irregular.invalid_utf8 > 0) summary += std::format(R"(,"invalid_utf8":{})", irregular.invalid_utf8);
    auto rest = list();
    HttpResponse answer{200, "application/json", summary + R"(,"sequences":[)" + rest()};
    if (lists_all) answer.rest = std::move(rest);
    else if (answer.body.size() > receipt_bytes_max) answer.body = summary + "}\n";
    return answer;
}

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

/// A 503 would imply that nothing was written, and some senders do not retry after a 500 or 504.
HttpResponse maybe_stored(const std::string& why) {
    return plain_answer(502, "the messages may or may not be stored: " + why);
}

/// A rate limit is not an outage.
bool has_outage(const client::Client& client) {
    const auto error = client.last_error();
    return error && error->code != client::Code::busy;
}

}  // namespace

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
    options.client_id += std::format("{}/{:016x}", name, random_number()).substr(0, name.size() + 1 + id_suffix_digits);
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

void Outbox::submit(PostedRequest request, Waiter waiter) {
    const auto sender = sender_named(request.sender);
    if (!sender) return waiter.exchange->answer(retry_later(to_text(sender.error())));
    if (request.body.is_taken()) return waiter.exchange->answer(Receipt{}.answer({}, false));
    auto* original = find_original(**sender, request.body);
    const auto bytes = request.body.bytes();
    const auto limit = limits_.bytes + (bytes <= small_body_bytes ? limits_.small_bytes : 0);
    const bool fits = original != nullptr || held_requests_ == 0 || held_bytes_ + bytes <= limit;
    if (!fits || !make_room_for_waiter())
        return waiter.exchange->answer(retry_later("too many requests are waiting for the ring"));
    ++waiters_;
    if (original != nullptr) {
        ++joined_requests_;
        return original->waiters.push_back(std::move(waiter));
    }
    ++held_requests_;
    held_bytes_ += bytes;
    (*sender)->waiting.push_back({std::move(request), {std::move(waiter)}, bytes});
    push_waiting(**sender);
}

/// Finds the pending request that this body repeats, so that retries during an outage need no memory.
Outbox::Held* Outbox::find_original(Sender& sender, const Body& body) {
    if (body.key().empty()) return nullptr;
    for (auto* list : {&sender.keyed, &sender.waiting}) {
        for (auto& held : *list) {
            if (held.request.body.key() == body.key() && held.request.body.fingerprint() == body.fingerprint())
                return &held;
        }
    }
    return nullptr;
}

/// At the limit, gives up a connection whose request has been repeated since. Otherwise, the abandoned attempts of a long
/// outage would keep new requests out.
bool Outbox::make_room_for_waiter() {
    if (waiters_ < limits_.requests) return true;
    for (auto& [name, sender] : senders_) {
        for (auto* list : {&sender.keyed, &sender.waiting}) {
            const auto held = std::ranges::find_if(*list, [](const Held& one) { return one.waiters.size() > 1; });
            if (held == list->end()) continue;
            held->waiters.front().exchange->answer(
                maybe_stored("a repeat of this request is still waiting for the ring"));
            held->waiters.erase(held->waiters.begin());
            --waiters_;
            return true;
        }
    }
    return false;
}

void Outbox::push_waiting(Sender& sender) {
    auto& client = sender.client;
    while (!sender.waiting.empty()) {
        if (!client.ended() && (client.max_message_bytes() == unknown_limit || !client.wait_for_capacity({}))) {
            poll_later();
            break;
        }
        const auto next = sender.waiting.begin();
        if (!next->request.body.key().empty()) {
            push_part(sender, next);
        } else if (const auto refusal = push_batch(client, *next)) {
            refuse(sender.waiting, next, *refusal);
        } else if (next->request.body.is_taken() || !next->error.empty()) {
            sender.pushed.splice(sender.pushed.end(), sender.waiting, next);
        }
    }
    answer_settled(sender);
}

/// Pushes the next part of a waiting request with a key. Only one part is in flight at a time, which keeps them in order.
void Outbox::push_part(Sender& sender, HeldList::iterator held) {
    auto& body = held->request.body;
    const auto batch = body.take(sender.client.max_message_bytes());
    if (!batch) return refuse(sender.waiting, held, plain_answer(413, batch.error().message()));
    if (held->parts == 0) held->instance = sender.client.instance();
    const IdempotencyKey key{held->request.scope, body.key(), held->parts, body.fingerprint()};
    const auto taken = post_keyed(sender.client, key, batch->messages, client::timestamp_now());
    if (!taken) {
        const auto why = to_text(taken.error());
        return refuse(sender.waiting, held, held->parts == 0 ? retry_later(why) : maybe_stored(why));
    }
    held->first = *taken;
    sender.keyed.splice(sender.keyed.end(), sender.waiting, held);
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
    for (auto next = sender.keyed.begin(); next != sender.keyed.end() && next->first <= run.last;) {
        if (const auto held = next++; held->first >= run.first) settle_part(sender, held, run);
    }
    push_waiting(sender);
}

void Outbox::settle_part(Sender& sender, HeldList::iterator held, const client::Settled& run) {
    const auto* refused = std::get_if<client::Refused>(&run.outcome);
    if (refused != nullptr && refused->code == client::Code::idempotency_conflict)
        return refuse(sender.keyed, held, plain_answer(422, refused->text));
    held->error = error_text_of(run.outcome);
    // The client starts a new session if the ring has lost messages that it acked, such as the earlier parts.
    if (held->parts++ > 0 && held->instance != sender.client.instance())
        held->error = "a backup may have been restored during the request";
    for (const auto sequence : run.sequences) held->receipt.add(sequence);
    held->request.body.stored_as(run.sequences.size());
    if (held->request.body.is_taken() || !held->error.empty()) finish(sender.keyed, held);
    else sender.waiting.splice(sender.waiting.end(), sender.keyed, held);
}

void Outbox::answer_settled(Sender& sender) {
    auto& pushed = sender.pushed;
    while (!pushed.empty() && pushed.front().receipt.count() == pushed.front().pushed) finish(pushed, pushed.begin());
}

void Outbox::finish(HeldList& list, HeldList::iterator held) {
    if (!held->error.empty()) return refuse(list, held, maybe_stored(held->error));
    on_stored_(held->request, held->receipt.count());
    for (const auto& waiter : held->waiters)
        waiter.exchange->answer(held->receipt.answer(held->request.body.irregular(), waiter.wants_all_sequences));
    release(list, held);
}

void Outbox::refuse(HeldList& list, HeldList::iterator held, const HttpResponse& answer) {
    for (const auto& waiter : held->waiters) waiter.exchange->answer(answer);
    release(list, held);
}

void Outbox::release(HeldList& list, HeldList::iterator held) {
    waiters_ -= held->waiters.size();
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
        for (const auto* list : {&sender.waiting, &sender.pushed, &sender.keyed}) {
            for (const auto& held : *list) oldest = std::min(oldest, held.since);
        }
    }
    return std::chrono::floor<std::chrono::seconds>(now - oldest);
}

void Outbox::drop_senders(const std::function<bool(const std::string&)>& is_needed) {
    std::erase_if(senders_, [&](const auto& named) {
        const auto& [name, sender] = named;
        if (!sender.waiting.empty() || !sender.pushed.empty() || !sender.keyed.empty()) return false;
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
