#include "ring/core/clients/disk_queue.hpp"

#include <algorithm>
#include <set>

namespace anel {
namespace {

/// Bounds the work for each round. Sessions that are not counted only make the mean of the others look higher.
constexpr std::size_t counted_sessions_max = 256;

}  // namespace

void DiskQueue::round_applied(Round round, std::uint64_t output_bytes) {
    last_round_ = round;
    last_round_begins_ = end_;
    end_ += output_bytes;
}

void DiskQueue::add(Share& share, std::uint64_t bytes) {
    if (share.newest_ == nullptr || share.newest_->round != last_round_) {
        share.newest_ = &parts_.emplace_back(Part{&share, last_round_, last_round_begins_});
    }
    if (share.bytes_ <= allowance_ && share.bytes_ + bytes > allowance_) large_.push_back(&share);
    share.newest_->bytes += bytes;
    share.bytes_ += bytes;
}

void DiskQueue::durable_raised(Round durable) {
    for (; !parts_.empty() && parts_.front().round <= durable; parts_.pop_front()) {
        auto& share = *parts_.front().share;
        share.bytes_ -= parts_.front().bytes;
        share.is_hog_ = false;
        if (share.newest_ == &parts_.front()) share.newest_ = nullptr;
    }
    std::erase_if(large_, [this](const Share* share) { return share->bytes_ <= allowance_; });
}

/// Looks at the rounds since the oldest part. The text of a single client of another node is not known here. But the
/// sum of all text is, and the session table tells whose sessions these rounds have changed. The keys of other nodes'
/// clients are not known either, so each family of ids there counts as one client.
void DiskQueue::find_hogs(const SessionTable& sessions, const ShareOf& share_of) {
    if (large_.empty()) return;
    const auto& oldest = parts_.front();
    std::set<const Share*> here;
    std::set<std::string_view> elsewhere;
    auto entry = sessions.by_idleness().rbegin();
    for (auto left = std::min(sessions.size(), counted_sessions_max); left > 0; --left, ++entry) {
        const auto& [client_id, session] = *entry;
        if (session.round < oldest.round) break;
        if (const auto* share = share_of(*entry)) here.insert(share);
        else elsewhere.insert(family_of(client_id).empty() ? std::string_view{client_id} : family_of(client_id));
    }
    for (auto* share : large_) {
        const auto others = elsewhere.size() + here.size() - here.count(share);
        const auto of_others = std::max(end_ - oldest.offset, share->bytes_) - share->bytes_;
        share->is_hog_ = share->bytes_ * others > 2 * of_others;
    }
}

std::size_t DiskQueue::held_back() const {
    std::size_t requests = 0;
    for (const auto* share : large_) requests += share->is_hog_ ? share->requests : 0;
    return requests;
}

}  // namespace anel
