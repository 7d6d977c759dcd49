// Formats matches in the form that the options of `anel read` ask for.
#pragma once

#include "programs/anel/read/options.hpp"
#include "programs/anel/read/short_rows.hpp"
#include "programs/anel/read/sink.hpp"
#include "store/export/field_rows.hpp"

namespace anel::command {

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

}  // namespace anel::command
