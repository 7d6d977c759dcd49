// Prints matches, and the messages around them, to standard output.
#pragma once

#include "programs/anel/read/match_rows.hpp"
#include "programs/anel/read/saved_position.hpp"

namespace anel::command {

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
