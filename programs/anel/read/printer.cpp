#include "programs/anel/read/printer.hpp"

#include <unistd.h>

#include <format>

#include "programs/anel/read/stopping.hpp"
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
    if (format_ == RowFormat::csv) field_rows_.emplace(options.fields, options.zone);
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
                            : field_rows_ ? field_rows_->append(rows, match.message)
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

ReadResult<void> Printer::add(const Match& match) {
    if (context_) ANEL_TRY(context_->print_before(match.cursor(), context_printer()));
    return format_.append(rows_, match);
}

ReadResult<bool> Printer::add_whole(const RoundText& round) {
    constexpr std::size_t copied_bytes_max = 16 * 1024;
    if (context_ || !format_.is_verbatim(round)) return false;
    if (round.text.size() <= copied_bytes_max) {
        rows_.append(round.text);
        return true;
    }
    ANEL_TRY(write_rows());
    ANEL_TRY(write(round.text));
    return true;
}

ReadResult<void> Printer::flush(const Cursor& examined, Flush /*what*/) {
    ANEL_TRY(write_rows());
    if (context_) ANEL_TRY(context_->print_after(examined.sequence, context_printer()));
    return position_.advance(examined);
}

ReadResult<void> Printer::finish(const Cursor& /*examined*/, Sequence last) {
    ANEL_TRY(write_rows());
    return context_ ? context_->print_after(last, context_printer()) : ReadResult<void>{};
}

MatchContext::Print Printer::context_printer() {
    return [this](const RoundText& round, LedgerId ledger) -> ReadResult<void> {
        MessageParser parser{round};
        while (const auto* message = parser.next()) ANEL_TRY(format_.append(rows_, {round, *message, ledger}));
        if (!parser.is_whole()) return std::unexpected{not_messages(round)};
        ANEL_TRY(write_rows());
        is_cut_ = must_stop();
        return write({});
    };
}

ReadResult<void> Printer::write_rows() {
    auto written = write(rows_);
    rows_.clear();
    return written;
}

ReadResult<void> Printer::write(std::string_view text) {
    is_cut_ = is_cut_ || !write_out(text);
    return is_cut_ ? output_cut_off() : ReadResult<void>{};
}

}  // namespace anel::command
