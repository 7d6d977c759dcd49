// The filter of a search, and its results.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/reading/cursor.hpp"
#include "common/reading/round_text.hpp"
#include "common/text/time_zone.hpp"

namespace anel {

/// For each field, the values of which a JSON event must have one.
using FieldConditions = std::map<std::string, std::set<std::string, std::less<>>>;

enum class Relation { equal, differs, less, at_most, greater, at_least };

/// A condition other than an equality of an event's field.
struct FieldComparison {
    std::string field;
    Relation relation = Relation::equal;
    std::string value;
    friend auto operator<=>(const FieldComparison&, const FieldComparison&) = default;
};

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
    std::set<FieldComparison> comparisons{};  ///< all must hold, but of the equalities of a field only one
    TimeZone zone{};                          ///< for `@day` and `@hour`

    [[nodiscard]] bool names_clients() const { return !clients.empty() || !excluded_clients.empty(); }
    [[nodiscard]] bool passes_all() const {
        return !names_clients() && texts.empty() && excluded_texts.empty() && conditions.empty() && comparisons.empty();
    }
    /// Returns the fields of the conditions and the comparisons, each once.
    [[nodiscard]] std::vector<std::string> fields() const {
        std::set<std::string> all;
        for (const auto& [field, values] : conditions) all.insert(field);
        for (const auto& comparison : comparisons) all.insert(comparison.field);
        return {all.begin(), all.end()};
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
