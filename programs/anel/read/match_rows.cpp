#include "programs/anel/read/match_rows.hpp"

#include <unistd.h>

#include <format>

#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

RowFormat format_for(const ReadOptions& options) {
    const bool is_exact = options.format == RowFormat::raw || options.format == RowFormat::nul;
    return is_exact && !options.forwards() && isatty(STDOUT_FILENO) == 1 ? RowFormat::printable : options.format;
}

}  // namespace

MatchRows::MatchRows(const ReadOptions& options, const MessageFilter& filter)
    : options_{options}, format_{format_for(options)} {
    if (options.is_short)
        short_rows_.emplace(filter, options.context.has_value(), !options.forwards() && output_has_colors());
    if (format_ == RowFormat::csv) field_rows_.emplace(options.fields);
}

std::string MatchRows::header() const {
    auto header = field_rows_ ? csv_header(options_.fields) : "";
    escape_for_terminal(header);
    return header;
}

RowWriter MatchRows::make_writer() const {
    return RowWriter{format_, options_.show_cursor ? std::optional{ledger_} : std::nullopt, options_.forwards()};
}

ReadResult<void> MatchRows::append(std::string& rows, const Match& match) {
    if (std::exchange(ledger_, match.ledger) != match.ledger) writer_ = make_writer();
    const auto begin = rows.size();
    const bool is_decoded = short_rows_   ? short_rows_->append(rows, match.round, match.message)
                            : field_rows_ ? field_rows_->append(rows, match.round, match.message)
                                          : writer_.append(rows, match.round, match.message);
    if (!is_decoded) return std::unexpected{not_messages(match.round)};
    if (field_rows_) escape_for_terminal(rows, begin);
    if (format_ != RowFormat::nul || rows.find('\0', begin) == rows.size() - 1) return {};
    rows.resize(begin);
    const Sequence sequence = match.message.sequence;
    return read_failure(
        ReadFault::unreadable,
        std::format("sequence {} contains a NUL byte, so -z would split it; --json can print it", sequence.value),
        sequence.next());
}

}  // namespace anel::command
