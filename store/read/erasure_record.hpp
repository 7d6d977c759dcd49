// The ordinary message that records an erasure: {"anel_erased":[[5,5],[7,9]],"reason":"request 55"}
#pragma once

#include <format>
#include <optional>
#include <string>

#include "common/reading/round_text.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"
#include "store/read/erased_list.hpp"

namespace anel {

inline constexpr std::string_view erasure_record_begin = R"({"anel_erased":[)";

[[nodiscard]] inline std::string record_of(const Erasure& erasure) {
    std::string record{erasure_record_begin};
    for (const auto& [first, last] : erasure.sequences.ranges())
        record += std::format("[{},{}],", first.value, last.value);
    record.back() = ']';
    append_json_member(record += ',', "reason", erasure.reason);
    return record + '}';
}

/// Returns the sequences that this message names, if it is such a record.
[[nodiscard]] inline std::optional<SequenceSet> erased_by(const ParsedMessage& message) {
    if (message.is_erased || !message.text.ends_with("\"}}\n")) return std::nullopt;
    auto rest = message.payload().value_or("");
    if (!rest.starts_with(erasure_record_begin)) return std::nullopt;
    rest.remove_prefix(erasure_record_begin.size() - 1);
    SequenceSet named;
    for (std::string_view opening = "[["; rest.starts_with(opening); opening = ",[") {
        rest.remove_prefix(opening.size());
        const auto first = parse_number<std::int64_t>(take_until(',', rest)).value_or(0);
        const auto last = parse_number<std::int64_t>(take_until(']', rest)).value_or(0);
        if (first < 1 || last < first) return std::nullopt;
        named.add({static_cast<std::uint64_t>(first)}, {static_cast<std::uint64_t>(last)});
    }
    return rest.starts_with(R"(],"reason":")") ? std::optional{named} : std::nullopt;
}

}  // namespace anel
