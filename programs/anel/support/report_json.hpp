// Converts parts of the ledger reports to JSON.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>

#include "anel/ids.hpp"
#include "programs/shared/cli/print_json.hpp"
#include "store/verify/verify.hpp"

namespace anel::command {

inline nlohmann::json json_of(const std::vector<VerifyFinding>& findings) {
    auto all = nlohmann::json::array();
    for (const auto& finding : findings) {
        nlohmann::json one{{"kind", name_of(finding.kind)}, {"fault", finding.is_fault}, {"text", finding.line()}};
        if (finding.bytes.end != 0) {
            one["offset"] = finding.bytes.begin;
            one["bytes"] = finding.bytes.end - finding.bytes.begin;
        }
        if (finding.first.value != 0) {
            one["first_sequence"] = finding.first.value;
            one["last_sequence"] = finding.last.value;
        }
        all.push_back(std::move(one));
    }
    return all;
}

template <class Value>
nlohmann::json json_of(const std::optional<Value>& value) {
    return value ? nlohmann::json(*value) : nlohmann::json(nullptr);
}

inline nlohmann::json json_of(const std::optional<Round>& round) {
    if (!round) return nullptr;
    return round->value;
}

}  // namespace anel::command
