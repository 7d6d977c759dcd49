#include "common/reading/named_reader.hpp"

#include <fmt/format.h>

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
    if (!has_fetched_) has_fetched_ = ANEL_TRY(ask({.name = name_}, wait));
    return has_fetched_;
}

ReadResult<bool> NamedReader::commit_cursor(const Cursor& done, std::chrono::milliseconds wait) {
    if (!ANEL_TRY(fetch(wait))) return false;
    return ask({name_, done, !committed_}, wait);
}

ReadResult<void> NamedReader::commit_if_due(const Cursor& done, Instant now) {
    constexpr std::chrono::milliseconds pass_every{200};
    if (now < pass_at_) return {};
    pass_at_ = now + pass_every;
    // Finish the outstanding request first, because sending a different one would force a reconnect.
    auto confirmed = asked_ && asked_->done ? ask(CommitCursor{*asked_}, {}) : ReadResult<bool>{true};
    if (confirmed && *confirmed && (!committed_ || committed_->sequence < done.sequence))
        confirmed = commit_cursor(done, {});
    if (confirmed) return {};
    if (is_final(confirmed.error().fault)) return tl::unexpected{std::move(confirmed.error())};
    last_error_ = fmt::format("cannot commit the cursor of the reader {}: {}", name_, confirmed.error().text);
    return {};
}

ReadResult<bool> NamedReader::ask(const CommitCursor& request, std::chrono::milliseconds wait) {
    asked_.reset();
    const auto committed = ANEL_TRY(source_.commit_cursor(request, wait));
    if (!committed) {
        asked_ = request;
        return false;
    }
    committed_ = committed->cursor;
    last_error_.clear();
    return true;
}

}  // namespace anel
