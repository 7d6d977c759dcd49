// `-c`: prints only the number of matches.
#pragma once

#include "features/reading/commands/read/saved_position.hpp"
#include "features/reading/commands/read/sink.hpp"
#include "features/reading/commands/read/stopping.hpp"

namespace anel::command {

/// The position moves only once the total has been printed, so that no message goes uncounted.
class Counter final : public Sink {
public:
    /// @param position  must outlive this object
    explicit Counter(SavedPosition& position) : position_{position} {}

    ReadResult<void> add(const Match& /*match*/) override {
        ++count_;
        return {};
    }
    ReadResult<bool> add_whole(const RoundText& round) override {
        if (round.count_erased() > 0) return false;
        count_ += round.count;
        return true;
    }
    ReadResult<void> flush(const Cursor& /*examined*/, Flush /*what*/) override { return {}; }
    ReadResult<void> finish(const Cursor& examined, Sequence /*last*/) override {
        if (!write_out(fmt::format("{}\n", count_))) return output_cut_off();
        return position_.advance(examined);
    }

private:
    SavedPosition& position_;
    std::uint64_t count_ = 0;
};

}  // namespace anel::command
