// Prints matches, and the messages around them, to standard output.
#pragma once

#include "programs/anel/read/options.hpp"
#include "programs/anel/read/saved_position.hpp"
#include "programs/anel/read/short_rows.hpp"
#include "programs/anel/read/sink.hpp"
#include "store/export/field_rows.hpp"

namespace anel::command {

// Formats matches in the form that the options of `anel read` ask for.

class MatchRows {
public:
    /// @param options, filter  must outlive this object
    MatchRows(const ReadOptions& options, const MessageFilter& filter);

    /// Returns what precedes the first row.
    [[nodiscard]] std::string header() const;
    /// See RowWriter::is_verbatim().
    [[nodiscard]] bool is_verbatim(const RoundText& round) const { return !short_rows_ && writer_.is_verbatim(round); }
    /// Fails with `damaged` if the payload cannot be decoded, or with `unreadable` if the format cannot represent it.
    ReadResult<void> append(std::string& rows, const Match& match);

private:
    [[nodiscard]] RowWriter make_writer() const;

    const ReadOptions& options_;
    RowFormat format_;
    LedgerId ledger_;  ///< of the cursors that `writer_` shows
    RowWriter writer_ = make_writer();
    std::optional<ShortRows> short_rows_;
    std::optional<FieldRows> field_rows_;
};

class Printer final : public Sink {
public:
    /// @param context, position  must outlive this object
    Printer(MatchRows format, std::optional<MatchContext>& context, SavedPosition& position)
        : format_{std::move(format)}, context_{context}, position_{position} {}

    ReadResult<void> add(const Match& match) override;
    ReadResult<bool> add_whole(const RoundText& round) override;
    ReadResult<void> flush(const Cursor& examined, Flush what) override;
    ReadResult<void> finish(const Cursor& examined, Sequence last) override;

private:
    [[nodiscard]] MatchContext::Print context_printer();
    ReadResult<void> write_rows();
    ReadResult<void> write(std::string_view text);

    MatchRows format_;
    std::optional<MatchContext>& context_;
    SavedPosition& position_;
    std::string rows_ = format_.header();  ///< not written yet
    bool is_cut_ = false;  ///< a write was incomplete, so nothing more may be written, or count as printed
};

}  // namespace anel::command
