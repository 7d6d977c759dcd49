#include "programs/anel/support/retrying_source.hpp"

#include <algorithm>
#include <utility>

#include "common/os/clock.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

constexpr std::chrono::milliseconds retry_pause{50};
/// Shared file systems typically cache metadata for about a second.
constexpr std::chrono::seconds cache_timeout{3};

}  // namespace

void RetryingSource::note_success() {
    stale_since_.reset();
    has_warned_ = false;
    has_answered_ = true;
}

bool RetryingSource::pause_to_retry(const ReadError& error, std::chrono::milliseconds wait) {
    const bool is_early = error.fault == ReadFault::no_ledger && !has_answered_;
    if (error.may_be_stale) {
        const auto since = std::exchange(stale_since_, std::nullopt).value_or(steady_now());
        if (steady_now() > since + cache_timeout) return false;
        stale_since_ = since;
    } else if (warn_ && (is_early || error.fault == ReadFault::unreachable)) {
        has_awaited_ledger_ = has_awaited_ledger_ || is_early;
        if (!std::exchange(has_warned_, true)) warn_(error.text + "; still trying");
    } else {
        return false;
    }
    sleep_for(std::min(wait, retry_pause));
    return true;
}

}  // namespace anel::command
