#include "ring/core/clients/clients.hpp"

#include <algorithm>
#include <format>
#include <set>

#include "common/base/assert.hpp"
#include "common/text/escape.hpp"

namespace anel {
namespace {

/// Gives the advice that fits a frame that is not UTF-8.
const char* why_not_text(BytesView frame) {
    FieldReader reader{frame};
    const bool is_pickle = frame.front() == std::byte{0x80};
    const bool is_msgpack =
        frame.front() < std::byte{0xe0} && reader.skip(1) && reader.done();  // 0xe9 alone is a letter
    if (!is_pickle && !is_msgpack)
        return "the message is not valid UTF-8; if it is text in Latin-1 or another encoding, convert it to UTF-8";
    return "the message is neither UTF-8 text nor a msgpack request [1, kind, ...]. Send objects as JSON, not as "
           "pickle or msgpack";
}

}  // namespace

void Clients::arrived(const ClientArrived& arrived) {
    if (is_plain_text(arrived.frame.bytes())) handle_text(arrived);
    else handle_request(arrived);
}

void Clients::handle_text(const ClientArrived& arrived) {
    const auto refuse = [&](RejectCode code, std::string why) {
        context_.act(ReplyClient{arrived.connection, Refusal{code, std::move(why), RequestId::plain_text()}});
    };
    const auto options = arrived.options.empty() ? TextOptions{} : parse_text_options(arrived.options.text());
    if (!options) return refuse(RejectCode::malformed, options.error().cause);
    if (refusal_) return refuse(refusal_->code, refusal_->text);
    const auto text = arrived.frame.text();
    if (text.empty())
        return refuse(RejectCode::malformed, "an empty message is not allowed; send at least one byte of UTF-8 text");
    if (const auto limit = context_.config.client_limits.message_bytes; text.size() > limit)
        return refuse(RejectCode::too_large,
                      std::format("the message has {} bytes; the limit is {}", text.size(), limit));
    if (!is_utf8(text)) return refuse(RejectCode::malformed, why_not_text(arrived.frame.bytes()));
    keyed_.text_arrived(arrived, *options);
}

void Clients::handle_request(const ClientArrived& arrived) {
    const auto& connection = arrived.connection;
    const auto request = decode_request(arrived.frame.bytes(), context_.config.client_limits);
    if (!request) {
        const auto& bad = request.error();
        const auto code = bad.code == ErrorCode::too_large ? RejectCode::too_large : RejectCode::malformed;
        auto* client = known_.find(bad.client_id, bad.instance);
        if (client && client->connection.same_socket(connection)) client->dropping = true;
        answers_.reply(connection, Refusal{code, bad.text, RequestId::session(bad.client_id, bad.sequence)});
        return;
    }
    std::visit(Overloaded{
                   [&](const HelloRequest& hello) { hellos_.arrived(arrived, hello, refusal_); },
                   [&](const PushRequest& push) { pushes_.arrived(arrived, push, refusal_); },
                   [&](const KeyedPush& push) { keyed_.push_arrived(arrived, push, refusal_); },
                   [&](const KeyedBatch& batch) { keyed_.batch_arrived(arrived, batch, refusal_); },
                   [&](const ByeRequest& bye) { pushes_.arrived(connection, bye); },
                   // Daemon::answer_question() handles `status` and `nodes` requests.
                   [&](const StatusRequest&) {},
                   [&](const NodesRequest&) {},
                   [&](const CompareRequest& compare) {  // the daemon takes these, if there is one
                       answers_.reply(connection, Refusal{RejectCode::malformed, "this node cannot compare messages",
                                                          RequestId::session(compare.client_id)});
                   },
               },
               *request);
}

std::optional<Bid> Clients::make_bid(const BidSpace& space) {
    auto bid = queue_.make_bid(space);
    // This bid, or else an empty one, also confirms that our tables are up to date (see judge_by_round).
    if (!bid && poll_needs_round()) bid = Bid{context_.config.self, {}, {}};
    if (bid && may_begin_proof()) {
        proof_ = bid->entries.empty() ? Proof::empty_bid : Proof::bid;
        polls_.begin();
    }
    return bid;
}

void Clients::judge_by_round(bool was_decided) {
    if (proof_ != Proof::bid && proof_ != Proof::empty_bid) return;
    proof_ = !was_decided && proof_ == Proof::empty_bid ? Proof::poll : Proof::none;
    if (!was_decided || !any_awaits_poll()) return;
    context_.durable = std::max(context_.durable, context_.tip.round);
    durable_raised();
    segment_state_read(context_.tip.round);
}

void Clients::add_copies(Wake& wake) const {
    queue_.add_copies(wake);
    // If a request is waiting for a poll, ask the holder to send the token around, because our tables fall behind while
    // another node keeps the token and decides rounds.
    if (any_awaits_poll()) wake.all = false;
}

void Clients::bid_round_closed(bool disk_full) {
    // Dequeue the bid's requests first, because rejecting one also removes the client's later batches from the queue.
    queue_.take_bid(closed_bid_);
    std::set<const NodeClient*> notified;
    for (const auto& pending : closed_bid_) {
        if (answer_if_decided(pending)) continue;
        if (pending.keyed) {
            keyed_.refuse_untaken(pending, disk_full);
            continue;
        }
        const bool of_present_session = pending.session_epoch == pending.client->session_epoch;
        if (pending.kind == Pending::Kind::hello) hellos_.refuse_untaken(pending, disk_full);
        else if (of_present_session && notified.insert(pending.client).second)
            pushes_.refuse_untaken(pending, disk_full);
    }
    closed_bid_.clear();
}

void Clients::bid_again() {
    ANEL_ASSERT(!queue_.has_bid());
    queue_.drop_waiting([this](const Pending& pending) { return answer_if_decided(pending); });
    polls_.request();
    // Check the ledger immediately, because we may never get a DurableNotice for the previous epoch's rounds.
    answers_.recheck_after({});
}

/// Schedules the reply if the request has been committed. Otherwise, returns false, and the caller must either resubmit
/// or reject the request.
bool Clients::answer_if_decided(const Pending& pending) {
    if (pending.keyed) return pending.keyed->is_settled;
    return pending.kind == Pending::Kind::hello ? hellos_.answer_if_decided(pending)
                                                : pushes_.answer_if_decided(pending);
}

void Clients::apply_round(RoundResult& result) {
    context_.advance(result);
    pushes_.round_applied(result);
    hellos_.round_applied(result);
    keyed_.round_applied(result);
    if (any_awaits_poll()) polls_.request();
    // Drop queued pushes that are already written. This happens if we forwarded them in a wake message or the client
    // resent them to another node.
    queue_.drop_front_while([this](const Pending& pending) {
        return pending.kind == Pending::Kind::push && pushes_.answer_if_decided(pending);
    });
}

void Clients::apply_snapshot(const Snapshot& snapshot) {
    context_.jump_to(snapshot);
    pushes_.snapshot_applied();
    hellos_.snapshot_applied();
    keyed_.snapshot_applied();
}

void Clients::durable_raised() {
    answers_.durable_raised();
    keyed_.durable_raised();
    if (any_awaits_poll()) polls_.request();
    if (!any_client_waits()) answers_.cancel_recheck();
}

bool Clients::wants_segment_state() const {
    if (context_.config.polls_disturb_writer()) return proof_ == Proof::poll;
    const auto recheck_at = answers_.recheck_at();
    if (recheck_at && *recheck_at <= context_.now.steady) return true;
    const bool waits_for_rounds = polls_.awaits_round() && recheck_at;
    return polls_.is_requested() && any_awaits_poll() && !waits_for_rounds;
}

void Clients::segment_state_asked() {
    polls_.begin();
    answers_.cancel_recheck();
}

void Clients::segment_state_read(std::optional<Round> decided) {
    proof_ = Proof::none;
    if (polls_.end(decided)) {
        hellos_.polled();
        keyed_.polled();
    }
    if (any_client_waits()) answers_.recheck_after(context_.config.timing.durable_recheck);
    else answers_.await_nothing();
}

void Clients::judge_if_caught_up() {
    if (const auto decided = polls_.caught_up_to()) segment_state_read(decided);
}

void Clients::refuse_all(RejectCode code, std::string why) {
    refuse_new(code, why);
    hellos_.refuse_all(*refusal_);
    keyed_.refuse_all(*refusal_);
    std::vector<Pending> waiting;
    queue_.take_all(waiting);
    std::erase_if(waiting, [](const Pending& pending) { return pending.keyed != nullptr; });
    std::set<const NodeClient*> notified;
    for (const auto& pending : waiting) {
        auto& client = *pending.client;
        if (pending.kind == Pending::Kind::hello) client.greeting = NodeClient::Greeting::none;
        if (!notified.insert(&client).second) continue;
        pushes_.start_over(client);
        answers_.reject(client, pending.first, code, why);
    }
}

void Clients::check_invariants() const {
    known_.check_invariants();
    queue_.check_invariants();
    answers_.check_invariants();
}

}  // namespace anel
