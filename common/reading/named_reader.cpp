#include "common/reading/named_reader.hpp"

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

ReadResult<bool> NamedReader::ask(const CommitCursor& request, std::chrono::milliseconds wait) {
    asked_.reset();
    const auto committed = ANEL_TRY(source_.commit_cursor(request, wait));
    if (!committed) {
        asked_ = request;
        return false;
    }
    const Sequence before = std::exchange(committed_, committed->cursor).value_or(Cursor{}).sequence;
    if (request.rewinds && committed_ && committed_->sequence < before) {
        warn_(std::format("moved the reader {} back from sequence {} to {}", name_, before.next().value,
                          committed_->sequence.next().value));
    }
    last_error_.clear();
    return true;
}

}  // namespace anel
