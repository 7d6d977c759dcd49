#include "programs/anel/read/printer.hpp"

#include "programs/anel/read/stopping.hpp"

namespace anel::command {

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
