#include "store/search/json_fields.hpp"

#include <algorithm>
#include <climits>

#include "store/search/search_text.hpp"

namespace anel {
namespace {

std::string_view decoded(std::string_view contents, std::string& buffer) {
    // Most keys are too short for memchr() to pay off.
    if (std::ranges::find(contents, '\\') == contents.end()) return contents;
    buffer.clear();
    append_json_decoded(buffer, contents);
    return buffer;
}

}  // namespace

std::string_view JsonValue::text(std::string& buffer) const {
    return is_string() ? decoded(written.substr(1, written.size() - 2), buffer) : written;
}

std::size_t JsonFields::add(std::string_view path) {
    fields_.push_back({std::string{path}, {}});
    return fields_.size() - 1;
}

void JsonFields::read(std::string_view payload) {
    payload_ = payload;
    steps_.clear();
    for (auto& field : fields_) {
        field.values.clear();
        steps_.push_back({steps_.size(), field.path});
    }
    JsonScanner json{payload, {.depth_max = INT_MAX, .is_lenient = true}};
    if (json.take_mark('{') && take_members(json, 0) && json.is_at_end()) return;
    for (auto& field : fields_) field.values.clear();
}

/// Call this after consuming the opening brace.
bool JsonFields::take_members(JsonScanner& json, std::size_t first) {
    if (json.take_mark('}')) return true;
    const std::size_t end = steps_.size();
    do {
        const auto key = json.take_key();
        if (!key) return false;
        const auto name = decoded(*key, key_);
        for (auto at = first; at < end; ++at) {
            const auto [field, rest] = steps_[at];
            const bool ends_name = name.size() < rest.size() ? rest[name.size()] == '.' : !rest.empty();
            if (ends_name && rest.starts_with(name))
                steps_.push_back({field, rest.substr(std::min(name.size() + 1, rest.size()))});
        }
        if (steps_.size() == end ? !json.take_value() : !take_elements(json, end)) return false;
        steps_.resize(end);
    } while (json.take_mark(','));
    return json.take_mark('}');
}

bool JsonFields::take_elements(JsonScanner& json, std::size_t first) {
    if (!json.take_mark('[')) return take_element(json, first);
    if (json.take_mark(']')) return true;
    do {
        if (!take_element(json, first)) return false;
    } while (json.take_mark(','));
    return json.take_mark(']');
}

bool JsonFields::take_element(JsonScanner& json, std::size_t first) {
    JsonValue value;
    if (json.take_mark('{')) {
        const std::size_t begin = json.offset() - 1;
        if (!take_members(json, first)) return false;
        value.written = payload_.substr(begin, json.offset() - begin);
    } else {
        value.written = json.take_value().value_or("");
        if (value.written.empty()) return false;
    }
    for (const auto& step : std::span{steps_}.subspan(first)) {
        if (step.rest.empty()) fields_[step.field].values.push_back(value);
    }
    return true;
}

}  // namespace anel
