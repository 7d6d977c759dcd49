#include "programs/aneld/feed/cursors_ahead.hpp"

#include <chrono>

namespace anel {
namespace {

constexpr std::size_t cursors_ahead_max = 4096;
/// Limits how often the log is queried. Each query appends an entry, and readers must not slow down the ring.
constexpr std::chrono::seconds query_interval_min{1};

bool is_answered(const std::shared_future<Round>& answer) {
    return answer.valid() && answer.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
}

}  // namespace

bool CursorsAhead::is_lost(const Cursor& cursor, Round last, Instant now) {
    if (!ask_ || cursor.hash == 0) return false;  // a cursor without a hash may refer to a future message
    if (shown_.size() >= cursors_ahead_max) shown_.clear();
    const auto& known = shown_[{cursor.sequence, cursor.hash}];
    if (known.valid()) return is_answered(known) && last >= known.get();
    if (now < ask_at_ || (answer_.valid() && !is_answered(answer_))) return false;
    ask_at_ = now + query_interval_min;
    asked_ = std::make_shared<std::promise<Round>>();
    answer_ = asked_->get_future().share();
    for (auto& one : shown_) {
        if (!one.second.valid()) one.second = answer_;
    }
    ask_(asked_);
    return false;
}

}  // namespace anel
