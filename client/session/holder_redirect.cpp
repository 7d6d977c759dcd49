#include "client/session/holder_redirect.hpp"

#include <algorithm>
#include <string_view>

namespace anel::client {
namespace {

std::string_view port_text_of(std::string_view address) { return address.substr(address.rfind(':') + 1); }

}  // namespace

void HolderRedirect::nodes_are(const std::vector<std::string>& living) {
    if (living == living_) return;
    living_ = living;
    unreachable_.clear();
    target_.reset();
}

void HolderRedirect::start_over() {
    busy_since_.reset();
    paused_at_.reset();
    hints_ = 0;
    target_.reset();
}

void HolderRedirect::works(Instant now) {
    if (paused_at_ && now - *paused_at_ > pause_max) start_over();
    paused_at_.reset();
    if (!busy_since_) busy_since_ = now;
}

void HolderRedirect::acked(const std::string& holder, const std::string& present, Instant now) {
    if (holder.empty()) return;
    if (holder != holder_) {
        holder_ = holder;
        hints_ = 0;
        target_.reset();
    }
    if (++hints_ < hints_min || !busy_since_ || now < *busy_since_ + busy_min || now < rests_until_) return;
    target_ = address_of(holder);
    if (target_ && (*target_ == present || unreachable_.contains(*target_))) target_.reset();
}

/// The user may know a node by a name, or by a port that is published on another host. If no other node has the
/// holder's port, we match by port. For example, 172.18.0.5:5002 is localhost:5002.
std::optional<std::string> HolderRedirect::address_of(const std::string& holder) const {
    if (std::ranges::find(living_, holder) == living_.end()) return std::nullopt;
    const auto has_its_port = [&](const std::string& address) { return port_text_of(address) == port_text_of(holder); };
    if (std::ranges::count_if(living_, has_its_port) > 1 || std::ranges::count_if(named_, has_its_port) != 1)
        return holder;
    return *std::ranges::find_if(named_, has_its_port);
}

void HolderRedirect::leaves(const std::string& present, Instant now) {
    came_from_ = present;
    rest_ = now > rests_until_ + rest_max ? rest_min : std::clamp(2 * rest_, rest_min, rest_max);
    rests_until_ = now + rest_;
}

std::optional<std::string> HolderRedirect::way_back(const std::string& failed) {
    if (came_from_) unreachable_.insert(failed);
    return std::exchange(came_from_, std::nullopt);
}

}  // namespace anel::client
