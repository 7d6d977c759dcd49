#include "programs/anel/read/field_counter.hpp"

#include <algorithm>
#include <array>
#include <format>
#include <iterator>
#include <utility>
#include <vector>

#include "common/text/concat.hpp"
#include "common/text/escape.hpp"
#include "programs/anel/read/stopping.hpp"
#include "programs/shared/cli/console.hpp"
#include "store/export/csv_cell.hpp"
#include "store/export/field_rows.hpp"

namespace anel::command {
namespace {

void append_json_row(std::string& rows, const ValueCount& count) {
    rows += '{';
    if (count.value) append_json_member(rows, "value", *count.value);
    else rows += R"("value":null)";
    append_parts(rows, R"(,"messages":)", count.messages, R"(,"bytes":)", count.bytes, "}\n");
}

void append_csv_row(std::string& rows, const ValueCount& count) {
    if (count.value) (count.is_string ? append_exact_cell : append_literal_cell)(rows, *count.value);
    append_parts(rows, ",", count.messages, ",", count.bytes, "\n");
}

void append_table_row(std::string& rows, const ValueCount& count) {
    for (const auto& [number, width] : {std::pair{count.messages, 10UZ}, std::pair{count.bytes, 13UZ}}) {
        const auto digits = std::to_string(number);
        rows.append(width - std::min(width, digits.size()), ' ').append(digits) += "  ";
    }
    const auto value = count.value.value_or("(none)");
    // Quotation marks show blank space, and keep a value from looking like the row for messages without one.
    const bool is_quoted = count.value && (value.empty() || value.find_first_of("(\" ") == 0 || value.ends_with(' '));
    if (is_quoted) rows += '"';
    append_escaped(rows, value);
    rows += is_quoted ? "\"\n" : "\n";
}

/// Returns false if the output is cut off.
bool write_rows(const std::string& field, std::span<const ValueCount* const> counts, RowFormat format) {
    constexpr std::size_t buffer_bytes = 64UZ * 1024;
    std::string rows;
    auto* append_row = append_json_row;
    if (format == RowFormat::csv) {
        rows = csv_header(std::array<std::string, 3>{field, "messages", "bytes"});
        append_row = append_csv_row;
    } else if (format == RowFormat::text) {
        rows = std::format("{:>10}  {:>13}  {}\n", "MESSAGES", "BYTES", printable(field));
        append_row = append_table_row;
    }
    const auto flush = [&] {
        if (format == RowFormat::csv) escape_for_terminal(rows);
        const bool is_written = write_out(rows);
        rows.clear();
        return is_written;
    };
    for (const auto* count : counts) {
        append_row(rows, *count);
        if (rows.size() >= buffer_bytes && !flush()) return false;
    }
    return flush();
}

bool is_larger(const ValueCount* left, const ValueCount* right) {
    return std::tie(right->messages, right->bytes, left->value) < std::tie(left->messages, left->bytes, right->value);
}

/// For days and hours. The messages without a time come last.
bool is_earlier(const ValueCount* left, const ValueCount* right) {
    const auto key = [](const auto& value) { return std::pair{value ? value->size() : SIZE_MAX, value}; };
    return key(left->value) < key(right->value);
}

}  // namespace

ReadResult<void> FieldCounter::add(const Match& match) {
    const auto& message = match.message;
    if (!fields_.read(message)) return std::unexpected{not_messages(match.round)};
    bool has_value = false;
    const auto add_to = [&](ValueCount& count) {
        has_value = true;
        if (std::exchange(count.last, message.sequence) == message.sequence) return;
        ++count.messages;
        count.bytes += message.text.size();
    };
    for (const auto& value : fields_.values(0)) {
        if (!value.is_scalar()) continue;
        auto* count = count_of(value.text(buffer_));
        if (count == nullptr) {
            return read_failure(
                ReadFault::unreadable,
                std::format("--count-by: {} has more than {} distinct values, or {} MiB of them; select "
                            "fewer messages, or count the rows of --csv in a database",
                            field_, counted_values_max, counted_bytes_max >> 20));
        }
        count->is_string = count->is_string || value.is_string();
        add_to(*count);
    }
    if (!has_value) add_to(without_value_);
    return {};
}

ValueCount* FieldCounter::count_of(std::string_view value) {
    if (const auto found = counts_.find(value); found != counts_.end()) return &found->second;
    value_bytes_ += value.size();
    if (counts_.size() == counted_values_max || value_bytes_ > counted_bytes_max) return nullptr;
    auto* copy = static_cast<char*>(memory_.allocate(value.size() + 1, 1));
    const std::string_view kept{copy, value.copy(copy, value.size())};
    return &counts_.emplace(kept, ValueCount{.value = kept}).first->second;
}

ReadResult<void> FieldCounter::finish(const Cursor& examined, Sequence /*last*/) {
    std::vector<const ValueCount*> counts;
    counts.reserve(counts_.size() + 1);
    for (const auto& [value, count] : counts_) counts.push_back(&count);
    if (without_value_.messages > 0) counts.push_back(&without_value_);
    std::ranges::sort(counts, needs_zone({&field_, 1}) ? is_earlier : is_larger);
    if (!write_rows(field_, counts, format_)) return output_cut_off();
    return position_.advance(examined);
}

}  // namespace anel::command
