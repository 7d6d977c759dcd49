#include "client/src/session/holder_redirect.hpp"

#include <algorithm>
#include <string_view>

namespace anel::client {
namespace {

std::string_view port_text_of(std::string_view address) { return address.substr(address.rfind(':') + 1); }

}  // namespace

void HolderRedirect::set_living_nodes(const std::vector<std::string>& living) {
    if (living == living_) return;
    living_ = living;
    unreachable_.clear();
    target_.reset();
}

void HolderRedirect::start_over() {
    hints_ = 0;
    target_.reset();
}

void HolderRedirect::acked(const std::string& holder, const std::string& present, Instant now) {
    if (holder.empty()) return;
    if (holder != holder_) {
        holder_ = holder;
        start_over();
    }
    if (++hints_ < same_holder_acks_min || now < backs_off_until_) return;
    target_ = address_of(holder);
    if (target_ && (*target_ == present || unreachable_.contains(*target_))) target_.reset();
}

/// Returns the address to use for the holder. The configured address may differ from the advertised one, for example if
/// it is a host name or a published container port. We match them by port if the port is unique, so 172.18.0.5:5002
/// maps to localhost:5002.
std::optional<std::string> HolderRedirect::address_of(const std::string& holder) const {
    if (std::ranges::find(living_, holder) == living_.end()) return std::nullopt;
    const auto has_its_port = [&](const std::string& address) { return port_text_of(address) == port_text_of(holder); };
    if (std::ranges::count_if(living_, has_its_port) > 1 || std::ranges::count_if(named_, has_its_port) != 1)
        return holder;
    return *std::ranges::find_if(named_, has_its_port);
}

void HolderRedirect::begin_move(const std::string& present, Instant now) {
    came_from_ = present;
    backoff_ = now > backs_off_until_ + backoff_max ? backoff_min : std::clamp(2 * backoff_, backoff_min, backoff_max);
    backs_off_until_ = now + backoff_;
}

std::optional<std::string> HolderRedirect::abort_move(const std::string& failed) {
    if (came_from_) unreachable_.insert(failed);
    return std::exchange(came_from_, std::nullopt);
}

}  // namespace anel::client
