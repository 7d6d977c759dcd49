// The options that select messages by their sender and their text, which several commands share.
#pragma once

#include <string>
#include <vector>

#include "common/reading/matches.hpp"
#include "programs/shared/cli/command.hpp"

namespace anel::command {

struct FilterFlags {
    std::vector<std::string> conditions;
    FilterOptions rest;  ///< receives the options that need no parsing

    [[nodiscard]] bool is_given() const { return !conditions.empty() || !rest.passes_all(); }
};

void add_filter_options(Command& command, FilterFlags& flags);
/// Fails with `bad_configuration`.
Result<FilterOptions> choose_filter(const FilterFlags& flags);

/// The warning for MessageFilter::passed_piece().
[[nodiscard]] std::string passed_piece_text(Sequence piece);

}  // namespace anel::command
