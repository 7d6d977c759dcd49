#include "common/reading/named_reader.hpp"

#include <algorithm>
#include <format>

#include "common/base/try.hpp"
#include "common/protocol/certificate.hpp"

namespace anel {

Result<void> check_reader_name(std::string_view name) {
    if (is_client_name(name)) return {};
    return failure(ErrorCode::bad_configuration,
                   "this is not a valid reader name; use 1 to 40 letters, digits, '.', '_' and '-', beginning with a "
                   "letter or a digit");
}

ReadResult<bool> NamedReader::fetch(std::chrono::milliseconds wait) {
    if (has_fetched_) return true;
    const auto fetched = ask({.name = name_}, wait);
    // The name is past the end of the ledger, which does not matter to a reader that is about to move it.
    const bool is_past_end = !fetched && fetched.error().fault == ReadFault::other_history;
    return has_fetched_ = (is_past_end && truth_ == Truth::reader) || ANEL_TRY(fetched);
}

ReadResult<bool> NamedReader::commit_cursor(const Cursor& done, std::chrono::milliseconds wait) {
    if (!ANEL_TRY(fetch(wait))) return false;
    // A restored ledger may be older than the name.
    const bool may_make = !committed_ || committed_->ledger != done.ledger;
    // The answer may show that the name is ahead, for example after a late commit of the previous process.
    if (!must_rewind_to(done) && !ANEL_TRY(ask({name_, done, may_make}, wait))) return false;
    return must_rewind_to(done) ? ask({name_, done, may_make, true}, wait) : true;
}

ReadResult<void> NamedReader::commit_if_due(const Cursor& done, Instant now) {
    constexpr std::chrono::milliseconds pass_every{200};
    if (is_taken_over_) return taken_over();
    if (now < pass_at_) return {};
    pass_at_ = now + pass_every;
    // Finish the outstanding request first, because sending a different one would force a reconnect.
    auto confirmed = asked_ && asked_->done ? ask(CommitCursor{*asked_}, {}) : ReadResult<bool>{true};
    if (confirmed && *confirmed && (!committed_ || committed_->sequence < done.sequence || must_rewind_to(done)))
        confirmed = commit_cursor(done, {});
    if (confirmed) return {};
    if (is_final(confirmed.error().fault)) return std::unexpected{std::move(confirmed.error())};
    last_error_ = std::format("cannot commit the cursor of the reader {}: {}", name_, confirmed.error().text);
    return {};
}

std::optional<std::string> NamedReader::find_takeover(std::chrono::milliseconds wait) {
    if (!told_ || is_taken_over_) return std::nullopt;
    // An unanswered commit may have moved the name, which must not look like the work of another reader.
    static_cast<void>(ask({name_, asked_ && asked_->done ? asked_->done : told_}, wait));
    return is_taken_over_ ? std::optional{taken_over().error().text} : std::nullopt;
}

std::unexpected<ReadError> NamedReader::taken_over() const {
    return read_failure(
        ReadFault::name_refused,
        std::format("another reader has taken over the name {}, so a restart of either one may skip messages. "
                    "Give each reader its own name; this one has committed up to sequence {}",
                    name_, told_.value_or(committed_.value_or(Cursor{})).sequence.value));
}

ReadResult<bool> NamedReader::ask(CommitCursor request, std::chrono::milliseconds wait) {
    if (is_taken_over_) return taken_over();
    asked_.reset();
    request.generation = generation_;
    const auto committed = ANEL_TRY(source_.commit_cursor(request, wait));
    if (!committed) {
        asked_ = request;
        return false;
    }
    // A node of 3.0 has no generations, but still shows if the name is ahead.
    const auto& now = committed->cursor;
    const bool is_ahead = truth_ == Truth::name && told_ && request.done && now && committed_ &&
                          now->ledger == committed_->ledger &&
                          now->sequence > std::max(committed_->sequence, request.done->sequence);
    is_taken_over_ = is_ahead || (generation_ != 0 && committed->generation > generation_);
    if (is_taken_over_) return taken_over();
    if (generation_ == 0 && committed->generation) generation_ = generation_after_(*committed->generation);
    if (request.done) told_ = request.done;
    const Sequence before = std::exchange(committed_, committed->cursor).value_or(Cursor{}).sequence;
    if (request.rewinds && committed_ && committed_->sequence < before) {
        warn_(std::format("moved the reader {} back from sequence {} to {}", name_, before.next().value,
                          committed_->sequence.next().value));
    }
    last_error_.clear();
    return true;
}

}  // namespace anel
