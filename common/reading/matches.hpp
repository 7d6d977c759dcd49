// The filter of a search, and its results.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/reading/cursor.hpp"
#include "common/reading/round_text.hpp"

namespace anel {

/// For each field, the values of which a JSON event must have one.
using FieldConditions = std::map<std::string, std::set<std::string, std::less<>>>;

struct FilterOptions {
    /// If not empty, the client id must match one of these shell patterns, in which `*` also matches `/`.
    std::vector<std::string> clients{};
    std::vector<std::string> excluded_clients{};
    std::vector<std::string> texts{};  ///< all must occur in the payload, either raw or after without_json_escapes()
    std::vector<std::string> excluded_texts{};
    bool whole_words = false;
    bool ignores_case = false;   ///< applies only to the text patterns
    bool unicode_words = false;  ///< for `whole_words`: letters and digits outside ASCII are part of a word too
    FieldConditions conditions{};

    [[nodiscard]] bool names_clients() const { return !clients.empty() || !excluded_clients.empty(); }
    [[nodiscard]] bool passes_all() const {
        return !names_clients() && texts.empty() && excluded_texts.empty() && conditions.empty();
    }
    friend bool operator==(const FilterOptions&, const FilterOptions&) = default;
};

/// The result of one step of a search: all matching messages between the step's cursor and `next`.
struct Matches {
    /// In order, with gaps. A round that cannot be parsed is included whole, so that the reader reports the error.
    std::vector<RoundText> parts{};
    /// Where the search continues. A step ends inside a round only after a match, or at the end of the searched range.
    Cursor next{};
    Sequence end{};  ///< the last durable message
    /// A piece of a long line that has the values of the conditions but cannot meet them, or 0.
    Sequence passed_piece{};
    friend bool operator==(const Matches&, const Matches&) = default;
};

}  // namespace anel
