// `-c`: prints only the number of matches.
#pragma once

#include <format>

#include "programs/anel/read/quota.hpp"
#include "programs/anel/read/saved_position.hpp"
#include "programs/anel/read/sink.hpp"
#include "programs/anel/read/stopping.hpp"

namespace anel::command {

/// The position moves only once the total has been printed, so that no message goes uncounted.
class Counter final : public Sink {
public:
    /// @param quota  counts the matches; both arguments must outlive this object
    Counter(const Quota& quota, SavedPosition& position) : quota_{quota}, position_{position} {}

    ReadResult<void> add(const Match& /*match*/) override { return {}; }
    ReadResult<bool> add_whole(const RoundText& round) override { return round.count_erased() == 0; }
    ReadResult<void> flush(const Cursor& /*examined*/, Flush /*what*/) override { return {}; }
    ReadResult<void> finish(const Cursor& examined, Sequence /*last*/) override {
        if (!write_out(std::format("{}\n", quota_.messages()))) return output_cut_off();
        return position_.advance(examined);
    }

private:
    const Quota& quota_;
    SavedPosition& position_;
};

}  // namespace anel::command
