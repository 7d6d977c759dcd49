#include "store/search/no_match.hpp"

#include <algorithm>
#include <array>
#include <climits>
#include <format>
#include <functional>
#include <set>
#include <vector>

#include "common/text/edit_distance.hpp"
#include "common/text/escape.hpp"
#include "common/text/text_scan.hpp"
#include "store/read/erased_list.hpp"
#include "store/read/folder_reader.hpp"
#include "store/search/field_comparer.hpp"
#include "store/search/message_filter.hpp"

namespace anel {
namespace {

constexpr std::array<std::uint64_t, 4> sample_steps{2, 16, 128, 1000};  ///< in messages from the end
constexpr std::size_t sample_bytes = 1 << 20;
constexpr std::size_t sample_batch_bytes = 64UZ * 1024;
constexpr JsonScanner::Rules any_json{.depth_max = INT_MAX, .is_lenient = true};

/// Returns an empty batch if it cannot read.
using ReadAfter = std::function<ReadBatch(const Cursor&)>;

/// Goes backward in growing steps, so that large messages cannot crowd out the newest.
std::vector<std::string> sample_of(const FilterOptions& filter, SequenceRange kept, const ReadAfter& read) {
    MessageFilter senders{{.clients = filter.clients, .excluded_clients = filter.excluded_clients}};
    std::vector<std::string> payloads;
    std::size_t bytes = 0;
    Sequence last = kept.last;
    const auto take = [&](const ParsedMessage& message) {
        if (message.sequence > last || bytes >= sample_bytes) return;
        bytes += message.payload().value_or("").size();
        if (senders.passes(message) && !erasure_in(message)) payloads.emplace_back(message.payload().value_or(""));
    };
    for (const std::uint64_t back : sample_steps) {
        const Sequence before{std::max(kept.first.value - 1, kept.last.value - std::min(kept.last.value, back))};
        for (Cursor cursor{.sequence = before}; cursor.sequence < last && bytes < sample_bytes;) {
            const auto batch = read(cursor);
            const auto is_taken = [&](const RoundText& round) { return for_each_message(round, take).has_value(); };
            if (batch.rounds.empty() || !std::ranges::all_of(batch.rounds, is_taken)) return payloads;
            cursor = batch.next;
        }
        last = before;
    }
    return payloads;
}

/// Adds the fields that a JSON value has, within bounds that suit a guess.
void add_fields(std::set<std::string>& fields, std::string_view value, const std::string& prefix, int depth) {
    constexpr int depth_max = 8;
    constexpr std::size_t fields_max = 5000;
    constexpr std::size_t name_bytes_max = 200;
    JsonScanner json{value, any_json};
    const bool is_object = json.take_mark('{');
    if (depth == depth_max || (!is_object && !json.take_mark('['))) return;
    do {
        const auto key = is_object ? json.take_key() : std::optional<std::string_view>{""};
        const auto inner = key ? json.take_value() : std::nullopt;
        if (!inner || fields.size() >= fields_max) return;
        if (prefix.size() + key->size() > name_bytes_max) continue;
        std::string buffer;
        const auto quoted = std::format(R"("{}")", *key);
        auto field = prefix + std::string{JsonValue{quoted}.text(buffer)};
        if (prefix.empty() && field.starts_with('@')) field.insert(0, "@");
        if (is_object) fields.insert(field);
        add_fields(fields, *inner, is_object ? field + '.' : prefix, depth + 1);
    } while (json.take_mark(','));
}

std::string_view last_name_of(std::string_view field) { return field.substr(field.find_last_of(".@") + 1); }

/// Drops what jq, SQL and JSONPath put around a path.
std::string without_foreign_syntax(std::string field) {
    for (auto open = field.find('['); open != std::string::npos && field.find(']', open) != std::string::npos;
         open = field.find('['))
        field.erase(open, field.find(']', open) + 1 - open);
    for (const std::string_view prefix : {"$.", "json.", "message."}) {
        if (field.starts_with(prefix)) field.erase(0, prefix.size());
    }
    return field;
}

/// Returns the condition that `a==x`, `a=>5`, `a=<5` or `a="x"` would be in another tool.
FieldComparison without_foreign_syntax(FieldComparison condition) {
    if (condition.relation != Relation::equal) return condition;
    auto& value = condition.value;
    value.erase(0, value.find_first_not_of("= "));
    if ((value.starts_with('>') || value.starts_with('<')) && Decimal::parse(value.substr(1))) {
        condition.relation = value.starts_with('>') ? Relation::at_least : Relation::at_most;
        value.erase(0, 1);
    }
    if (value.size() > 1 && (value.starts_with('"') || value.starts_with('\'')) && value.back() == value.front())
        value = value.substr(1, value.size() - 2);
    return condition;
}

class Explainer {
public:
    Explainer(std::vector<std::string> sample, TypedIn typed_in) : events_{std::move(sample)}, typed_in_{typed_in} {
        has_messages_ = !events_.empty();
        std::erase_if(events_, [](const std::string& payload) {
            JsonScanner json{payload, any_json};
            return !json.take_value().value_or("").starts_with('{') || !json.is_at_end();
        });
    }

    [[nodiscard]] std::string explain(const FieldComparison& condition) const {
        const auto& field = condition.field;
        auto meant = without_foreign_syntax(condition);
        if (!ring_field_named(field) && has_messages_) {
            if (events_.empty())
                return "the recent messages are not JSON objects, so they have no fields; search for their text "
                       "instead";
            const auto kinds = kinds_of(field);
            if (!kinds.has_value) {
                const auto plain = without_foreign_syntax(field);
                meant.field = check_field(plain) && kinds_of(plain).has_value ? plain : similar_to(plain);
                return suggest(std::format("no recent event has the field {}", field), meant);
            }
            if (!kinds.has_scalar) {
                const auto fields = all_fields();
                const auto inner = fields.upper_bound(field + '.');
                meant.field = inner != fields.end() && inner->starts_with(field + '.') ? *inner : "";
                return suggest(std::format("in recent events, {} is an object, which equals nothing", field), meant);
            }
            if (condition.relation > Relation::differs && !kinds.has_number && Decimal::parse(condition.value)) {
                return std::format(
                    "no recent event has a number in {}; to compare text, use a value that is no number, "
                    "such as 2026-01",
                    field);
            }
        }
        return meant == condition ? "" : suggest("nothing matches, and a value is taken as it is typed", meant);
    }

private:
    struct Kinds {
        bool has_value = false;
        bool has_scalar = false;
        bool has_number = false;
    };

    [[nodiscard]] Kinds kinds_of(const std::string& field) const {
        JsonFields reader;
        const auto column = reader.add(event_path_of(field));
        Kinds kinds;
        std::string buffer;
        for (const auto& event : events_) {
            reader.read(event);
            for (const auto& value : reader.values(column)) {
                kinds = {true, kinds.has_scalar || value.is_scalar(), Decimal::parse(value.text(buffer)).has_value()};
                if (kinds.has_number) return kinds;
            }
        }
        return kinds;
    }

    [[nodiscard]] std::set<std::string> all_fields() const {
        std::set<std::string> fields;
        for (const auto& event : events_) add_fields(fields, event, "", 0);
        return fields;
    }

    /// Returns nothing if no field is close. The last name may also be elsewhere in the event, or a field of the ring.
    [[nodiscard]] std::string similar_to(const std::string& field) const {
        const auto typed = ascii_lower(field);
        const auto name = last_name_of(typed);
        const std::size_t edits_max = name.size() / 4 + (name.size() > 2 ? 1 : 0);
        const auto edits = [&](std::string_view one, std::string_view other) {
            const auto [shorter, longer] = std::minmax({one.size(), other.size()});
            return longer - shorter > edits_max ? edits_max + 1 : edit_distance(one, other);
        };
        std::string best = ring_field_named('@' + typed) ? '@' + typed : "";
        auto best_cost = best.empty() ? 2 * edits_max + 2 : 2;
        for (const auto& other : all_fields()) {
            const auto lower = ascii_lower(other);
            const auto cost = std::min(2 * edits(typed, lower), 2 * edits(name, last_name_of(lower)) + 1);
            if (cost >= best_cost || other == field || !check_field(other)) continue;
            best = other;
            best_cost = cost;
        }
        return best;
    }

    [[nodiscard]] std::string suggest(std::string cause, const FieldComparison& meant) const {
        if (meant.field.empty()) return cause;
        const auto text = condition_text(meant);
        return std::format("{}; did you mean {}?", cause,
                           typed_in_ == TypedIn::shell ? "--where " + shell_word(text) : text);
    }

    std::vector<std::string> events_;
    TypedIn typed_in_;
    bool has_messages_ = false;
};

std::string explain_filter(const FilterOptions& filter, SequenceRange kept, const ReadAfter& read, TypedIn typed_in) {
    constexpr std::size_t conditions_max = 32;  // each one reads the sample again
    std::vector<FieldComparison> conditions{filter.comparisons.begin(), filter.comparisons.end()};
    for (const auto& [field, values] : filter.conditions)
        conditions.push_back({field, Relation::equal, *values.begin()});
    if (conditions.empty()) return {};
    conditions.resize(std::min(conditions.size(), conditions_max));
    const Explainer explainer{sample_of(filter, kept, read), typed_in};
    std::string line;
    for (auto one = conditions.begin(); one != conditions.end() && line.empty(); ++one)
        append_printable(line, explainer.explain(*one));
    return line;
}

}  // namespace

std::string why_no_match(const FilterOptions& filter, SequenceRange kept, FolderReader& reader, TypedIn typed_in) {
    const auto read = [&](const Cursor& cursor) {
        return reader.read(cursor, sample_batch_bytes).value_or(ReadBatch{});
    };
    return explain_filter(filter, kept, read, typed_in);
}

std::string why_no_match(const FilterOptions& filter, SequenceRange kept, MessageSource& source) {
    const auto read = [&](const Cursor& cursor) {
        constexpr std::chrono::seconds wait{5};
        return source.read(cursor, sample_batch_bytes, wait).value_or(std::nullopt).value_or(ReadBatch{});
    };
    return explain_filter(filter, kept, read, TypedIn::shell);
}

}  // namespace anel
