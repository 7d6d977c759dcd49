#include "ring/tools/read/json_payload.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "common/escape.hpp"

namespace anel::command {
namespace {

/// Each `take` function removes what it reads from the start of the text, and says whether it was there.
class JsonChecker {
public:
    explicit JsonChecker(std::string_view text) : text_{text} {}

    bool is_one_object() {
        skip_blanks();
        return text_.starts_with('{') && take_value(0) && text_.empty();
    }

private:
    static constexpr int depth_max = 100;

    bool take(std::string_view word) {
        if (!text_.starts_with(word)) return false;
        text_.remove_prefix(word.size());
        return true;
    }
    bool take_one_of(std::string_view bytes) {
        if (text_.empty() || bytes.find(text_.front()) == bytes.npos) return false;
        text_.remove_prefix(1);
        return true;
    }
    bool take_while(const auto& fits) {
        const auto size = static_cast<std::size_t>(std::ranges::find_if_not(text_, fits) - text_.begin());
        text_.remove_prefix(size);
        return size > 0;
    }
    void skip_blanks() {
        take_while([](char byte) { return byte == ' ' || byte == '\t' || byte == '\n' || byte == '\r'; });
    }
    bool take_digits() {
        return take_while([](char byte) { return byte >= '0' && byte <= '9'; });
    }

    bool take_number() {
        take("-");
        if (!take("0") && !take_digits()) return false;
        if (take(".") && !take_digits()) return false;
        if (!take_one_of("eE")) return true;
        take_one_of("+-");
        return take_digits();
    }
    bool take_code_unit(unsigned& unit) {
        if (!take("u") || text_.size() < 4) return false;
        if (std::from_chars(text_.data(), text_.data() + 4, unit, 16).ptr != text_.data() + 4) return false;
        text_.remove_prefix(4);
        return true;
    }
    /// After the backslash.
    bool take_escape() {
        if (take_one_of(R"("\/bfnrt)")) return true;
        unsigned unit = 0;
        const auto is_surrogate_from = [&](unsigned first) { return unit >= first && unit < first + 0x400; };
        if (!take_code_unit(unit) || is_surrogate_from(0xdc00)) return false;
        return !is_surrogate_from(0xd800) || (take("\\") && take_code_unit(unit) && is_surrogate_from(0xdc00));
    }
    bool take_string() {
        if (!take("\"")) return false;
        while (true) {
            take_while(
                [](char byte) { return static_cast<unsigned char>(byte) >= ' ' && byte != '"' && byte != '\\'; });
            if (take("\"")) return true;
            if (!take("\\") || !take_escape()) return false;
        }
    }
    bool take_key() {
        skip_blanks();
        if (!take_string()) return false;
        skip_blanks();
        return take(":");
    }
    /// The rest of an object or an array, after its opening bracket.
    bool take_members(std::string_view closing, int depth) {
        skip_blanks();
        if (depth > depth_max) return false;
        if (take(closing)) return true;
        do {
            if ((closing == "}" && !take_key()) || !take_value(depth)) return false;
        } while (take(","));
        return take(closing);
    }
    /// With the blanks around it.
    bool take_value(int depth) {
        skip_blanks();
        bool is_value = false;
        if (text_.starts_with('"')) is_value = take_string();
        else if (take("{")) is_value = take_members("}", depth + 1);
        else if (take("[")) is_value = take_members("]", depth + 1);
        else is_value = take("true") || take("false") || take("null") || take_number();
        skip_blanks();
        return is_value;
    }

    std::string_view text_;
};

}  // namespace

bool is_json_object(std::string_view payload) { return JsonChecker{payload}.is_one_object() && is_utf8(payload); }

void append_json_object(std::string& row, std::string_view object) {
    const auto is_usual = [](char byte) { return byte >= ' ' && byte <= '~'; };
    while (true) {
        const auto usual = static_cast<std::size_t>(std::ranges::find_if_not(object, is_usual) - object.begin());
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
