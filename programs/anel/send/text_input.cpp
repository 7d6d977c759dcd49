#include "programs/anel/send/text_input.hpp"

#include "common/base/try.hpp"
#include "programs/anel/send/input_format.hpp"

namespace anel::command {

Result<std::string_view> TextInput::read(std::chrono::milliseconds wait) {
    if (input_->at_end()) {
        if (input_->is_partial_archive()) return truncated_archive(name_);
        if (utf16_ && !utf16_->is_complete()) return invalid_utf16(name_);
        at_end_ = true;
        return "";
    }
    const auto got = ANEL_TRY(input_->read(std::span{chunk_}.subspan(held_bytes_), wait));
    std::string_view text{chunk_.data(), std::exchange(held_bytes_, 0) + got};
    const bool is_first = !has_begun_;
    if (is_first) {
        // No line can be sent before its end has arrived, so waiting for that delays nothing.
        if (text.size() < magic_bytes_max && text.find('\n') == std::string_view::npos && !input_->at_end()) {
            held_bytes_ = text.size();
            return "";
        }
        has_begun_ = true;
        if (const auto format = format_of(text); format && format->kind == InputFormat::Kind::utf16)
            utf16_ = Utf16Decoder::for_input(text);
        else if (const auto checked = check_is_text(text, name_); !checked)
            return failure(ErrorCode::bad_configuration, checked.error().message());
    }
    if (utf16_) {
        converted_.clear();
        if (!utf16_->append(converted_, text)) return invalid_utf16(name_);
        text = converted_;
    }
    return is_first ? without_utf8_mark(text) : text;
}

}  // namespace anel::command
