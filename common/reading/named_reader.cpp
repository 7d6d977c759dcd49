#include "common/reading/named_reader.hpp"

#include <fmt/format.h>

#include "common/certificate.hpp"
#include "common/try.hpp"

namespace anel {

Result<void> check_reader_name(std::string_view name) {
    if (is_client_name(name)) return {};
    return failure(ErrorCode::bad_configuration,
                   "this is no name for a reader; allowed: 1 to 40 letters, digits, '.', '_' and '-', beginning with a "
                   "letter or a digit");
}

ReadResult<bool> NamedReader::look(std::chrono::milliseconds wait) {
    if (!has_looked_) has_looked_ = ANEL_TRY(ask({.name = name_}, wait));
    return has_looked_;
}

ReadResult<bool> NamedReader::keep(const Cursor& done, std::chrono::milliseconds wait) {
    if (!ANEL_TRY(look(wait))) return false;
    return ask({name_, done, !place_}, wait);
}

ReadResult<void> NamedReader::pass(const Cursor& done, Instant now) {
    constexpr std::chrono::milliseconds pass_every{200};
    if (now < pass_at_) return {};
    pass_at_ = now + pass_every;
    // Another request would drop the connection on which the answer to the last one is coming.
    auto told = asked_ && asked_->done ? ask(Keep{*asked_}, {}) : ReadResult<bool>{true};
    if (told && *told && (!place_ || place_->sequence < done.sequence)) told = keep(done, {});
    if (told) return {};
    if (is_final(told.error().fault)) return tl::unexpected{std::move(told.error())};
    trouble_ = fmt::format("the place of the reader {} is not kept: {}", name_, told.error().text);
    return {};
}

ReadResult<bool> NamedReader::ask(const Keep& request, std::chrono::milliseconds wait) {
    asked_.reset();
    const auto kept = ANEL_TRY(source_.keep(request, wait));
    if (!kept) {
        asked_ = request;
        return false;
    }
    place_ = kept->place;
    trouble_.clear();
    return true;
}

}  // namespace anel
