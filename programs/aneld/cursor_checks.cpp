#include "programs/aneld/cursor_checks.hpp"

#include <algorithm>
#include <chrono>
#include <format>
#include <memory>
#include <thread>
#include <utility>

namespace anel {
namespace {

constexpr std::size_t shown_hellos_max = 4096;
constexpr std::chrono::milliseconds retry_after{100};
/// How long to wait for the replica to catch up with a client's cursor. After that, the client is told to try another
/// node, since its cursor may still be valid.
constexpr std::chrono::seconds catch_up_timeout{1};
constexpr std::chrono::milliseconds catch_up_pause{1};

/// @return whether the condition became true before the deadline
bool refresh_until(FolderReader& reader, const auto& condition, std::chrono::steady_clock::time_point deadline) {
    for (; reader.refresh(); std::this_thread::sleep_for(catch_up_pause)) {
        if (condition()) return true;
        if (std::chrono::steady_clock::now() >= deadline) break;
    }
    return false;
}

Refusal refuse(const HelloRequest& hello, RejectCode code, std::string text) {
    return {code, std::move(text), RequestId::session(hello.client_id)};
}

Refusal unchecked(const HelloRequest& hello, const ReadError& error) {
    return refuse(hello, RejectCode::no_ring, "this node cannot read its folder: " + error.text);
}

/// Returns nullopt if the ledger contains the hello's cursor.
/// @param reader  must contain every round that was decided before the hello arrived
std::optional<Refusal> refusal_of_cursor(const HelloRequest& hello, FolderReader& reader) {
    const auto& cursor = hello.cursor;
    // Only a restore or a repair creates a related ledger with a different id. If our ledger has no ancestors, the
    // client's ledger must have been derived from it, so this node's folder is out of date.
    if (const auto& own = reader.identity(); cursor.ledger != own.id && own.ancestors.front().id == LedgerId{}) {
        return refuse(
            hello, RejectCode::other_ledger,
            std::format("this node still uses the data folder from before a restore: it has ledger {:016x}, but the "
                        "client has {:016x}",
                        own.id.value, cursor.ledger.value));
    }
    // Reject a cursor that is past the point where a restore or repair replaced the client's ledger. Messages before
    // that point may be lost too, if a snapshot was restored before the repair.
    if (const auto left = reader.identity().left(cursor.ledger); left && *left < cursor.sequence) {
        return Refusal{RejectCode::other_history,
                       std::format("a restore or repair started a new ledger after sequence {}, so messages acked to "
                                   "this client ({}) are no longer in the ledger, and more may be lost",
                                   left->value, sequences_text(left->next(), cursor.sequence)),
                       RequestId::session(hello.client_id, ClientSequence{left->value + 1})};
    }
    if (cursor.sequence <= reader.end()) {
        // Compare only the sequence and hash. Ignore the ledger id, because `anel repair --adopt` changes the id but
        // preserves the hashes.
        const auto found = reader.read({{}, cursor.sequence, cursor.hash}, 0);
        // If the index entry is damaged, no node can verify the cursor, so accept it. The client still checks the
        // session state in the welcome.
        if (found || found.error().fault == ReadFault::damaged) return std::nullopt;
        if (found.error().fault != ReadFault::other_history) return unchecked(hello, found.error());
    }
    // A cursor has no hash if the client has already been told of an earlier data loss. Such a cursor may point to
    // another client's message, so the error says only that more messages "may" be gone.
    const auto gone = cursor.hash == 0
                          ? std::format(
                                "the ledger ends before sequence {}, so more messages acked to this client may be "
                                "gone",
                                cursor.sequence.value)
                          : std::format(
                                "the message that was acked to this client with sequence {} is no longer in "
                                "the ledger, and earlier ones may be gone too",
                                cursor.sequence.value);
    return refuse(hello, RejectCode::other_history, "a backup or a snapshot was restored: " + gone);
}

}  // namespace

CursorChecks::CursorChecks(std::filesystem::path folder, LedgerId ledger, LedgerQueue* remote)
    : folder_{std::move(folder)}, ledger_{ledger}, remote_{remote} {}

bool CursorChecks::takes(const ClientArrived& arrived) {
    auto hello = decode_hello_with_cursor(arrived.frame.bytes());
    if (!hello) return false;
    if (!are_related(hello->cursor.ledger, ledger_)) {
        auto text = std::format("this node belongs to another ring: it has ledger {:016x}, but the client has {:016x}",
                                ledger_.value, hello->cursor.ledger.value);
        verdicts_.put(ReplyClient{arrived.connection, refuse(*hello, RejectCode::other_ledger, std::move(text))});
        return true;
    }
    if (hello->cursor.sequence == Sequence{}) return false;
    const std::lock_guard lock{mutex_};
    if (waiting_.empty()) worker_.submit([this] { judge_waiting(); });
    if (waiting_.size() < shown_hellos_max) waiting_.push_back({arrived, std::move(*hello)});
    else
        verdicts_.put(ReplyClient{arrived.connection,
                                  Refusal{RejectCode::busy, "", RequestId::session(hello->client_id), retry_after}});
    return true;
}

void CursorChecks::judge_waiting() {
    if (!reader_) reader_.emplace(folder_, ReadLevel::decided);
    std::unique_lock lock{mutex_};
    auto hellos = std::exchange(waiting_, {});
    lock.unlock();
    judge(*reader_, std::move(hellos));
}

void CursorChecks::judge(FolderReader& reader, std::vector<Shown> hellos) {
    const auto is_beyond = [&](const Shown& one) { return one.hello.cursor.sequence > reader.end(); };
    // If a cursor is ahead of our replica, wait briefly, since the replica usually catches up on its own. Query the
    // servers only after that, because each query appends an entry to the log and delays the token holder.
    const auto has_all = [&] { return std::ranges::none_of(hellos, is_beyond); };
    const bool may_be_behind =
        remote_ != nullptr && !refresh_until(reader, has_all, std::chrono::steady_clock::now() + catch_up_timeout / 2);
    const bool is_behind = remote_ != nullptr && !(may_be_behind && catch_up(reader));
    for (auto& one : hellos) {
        std::optional<Refusal> refusal;
        if (const auto refreshed = reader.refresh(one.hello.cursor.sequence); !refreshed) {
            refusal = unchecked(one.hello, refreshed.error());
        } else if (reader.identity().id != ledger_) {
            // The data folder has been replaced by one with a different ledger. This node will exit at its next folder
            // check.
            refusal = refuse(one.hello, RejectCode::no_ring, "this node's data folder was replaced");
        } else if (is_behind && is_beyond(one)) {
            refusal = refuse(one.hello, RejectCode::ledger_away,
                             "this node cannot currently determine where the ledger ends; try another one");
        } else {
            refusal = refusal_of_cursor(one.hello, reader);
        }
        if (refusal) verdicts_.put(ReplyClient{one.arrived.connection, std::move(*refusal)});
        else verdicts_.put(std::move(one.arrived));
    }
}

bool CursorChecks::catch_up(FolderReader& reader) {
    const auto until = std::chrono::steady_clock::now() + catch_up_timeout;
    // If an earlier query is still pending, wait for it and discard its result. That query was sent before these hellos
    // arrived, so its result may be out of date.
    if (last_round_.valid() && last_round_.wait_until(until) != std::future_status::ready) return false;
    asked_ = std::make_shared<std::promise<Round>>();
    last_round_ = asked_->get_future();
    remote_->submit(FindLastRound{asked_});
    if (last_round_.wait_until(until) != std::future_status::ready) return false;
    const Round last = last_round_.get();
    return refresh_until(reader, [&] { return reader.last_round() >= last; }, until);
}

}  // namespace anel
