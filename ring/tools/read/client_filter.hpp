// Chooses messages by their client ids.
#pragma once

#include <string>
#include <string_view>

#include "common/reading/round_text.hpp"

namespace anel::command {

class ClientFilter {
public:
    /// @param pattern  a shell glob, but `*` also matches `/`; empty: every message passes
    explicit ClientFilter(std::string pattern) : pattern_{std::move(pattern)} {}
    [[nodiscard]] bool passes_all() const { return pattern_.empty(); }
    [[nodiscard]] bool passes(const ParsedMessage& message);

private:
    std::string pattern_;
    std::string last_id_;  ///< most messages come from the same client as the one before
    bool last_passed_ = false;
};

}  // namespace anel::command
