#include "common/text/json/json_payload.hpp"

#include <fmt/format.h>

#include "common/text/escape.hpp"
#include "common/text/json/json_scanner.hpp"
#include "common/text/text_scan.hpp"

namespace anel::command {

bool is_json_object(std::string_view payload) {
    JsonScanner json{payload, {.depth_max = 100, .is_lenient = false}};
    const auto value = json.take_value();
    return value && value->starts_with('{') && json.is_at_end() && is_utf8(payload);
}

void append_json_object(std::string& row, std::string_view object) {
    while (true) {
        const auto usual = plain_length(object);
        row.append(object.substr(0, usual));
        object.remove_prefix(usual);
        if (object.empty()) return;
        const auto at = [&](std::size_t index) { return static_cast<unsigned char>(object[index]); };
        std::size_t size = 1;
        if (at(0) < ' ') {
            row += ' ';
        } else if (at(0) == 0x7f || (at(0) == 0xc2 && at(1) < 0xa0)) {
            size = at(0) == 0x7f ? 1 : 2;
            row += fmt::format("\\u{:04x}", at(size - 1));
        } else if (object.starts_with("\u2028") || object.starts_with("\u2029")) {
            size = 3;
            row += at(2) == 0xa8 ? "\\u2028" : "\\u2029";
        } else {
            row += object.front();
        }
        object.remove_prefix(size);
    }
}

}  // namespace anel::command
