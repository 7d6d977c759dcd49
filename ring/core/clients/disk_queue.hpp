// Keeps one client from filling the disk's queue while others wait behind it.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "ring/core/sessions.hpp"

namespace anel {

/// Estimates the text of this node's clients that is decided and not yet durable, and says who has too much of it.
///
/// An ack waits until all earlier rounds are on the disk. So a client with megabytes in the disk's queue delays the
/// acks of all others, however fair its turns in the bids were. A client is a hog if it has more than an allowance in
/// the queue, and more than twice the mean of the ring's other clients that have something in it.
/// A hog's requests are left out of bids until more is durable.
///
/// This node's clients with one key count as one client.
///
/// For example, the allowance is 2 MiB, and "bulk" has 3 MiB in the queue. It is no hog alone, or beside four clients
/// with 2 MiB each. It is one beside five clients with 0.4 MiB each.
class DiskQueue {
    struct Part;

public:
    /// Of one client or key. It must not be moved or destroyed before all its text is durable.
    class Share {
    public:
        std::size_t requests = 0;  ///< how many of its requests the node has queued
        [[nodiscard]] bool is_hog() const { return is_hog_; }

    private:
        friend class DiskQueue;
        std::uint64_t bytes_ = 0;
        Part* newest_ = nullptr;
        bool is_hog_ = false;
    };

    /// The share of a session's client; null: this node does not know that client.
    using ShareOf = std::function<const Share*(const SessionTable::Entry&)>;

    /// @param allowance  in bytes
    explicit DiskQueue(std::uint64_t allowance) : allowance_{allowance} {}

    /// This round has added so much to the output, for the clients of all nodes.
    void round_applied(Round round, std::uint64_t output_bytes);
    /// A client of this node has about this many bytes of text in the round that was applied last.
    void add(Share& share, std::uint64_t bytes);
    void durable_raised(Round durable);
    /// Decides anew who is a hog.
    void find_hogs(const SessionTable& sessions, const ShareOf& share_of);
    /// How many queued requests belong to hogs.
    [[nodiscard]] std::size_t held_back() const;

private:
    /// What one client has in one round.
    struct Part {
        Share* share = nullptr;
        Round round;
        std::uint64_t offset = 0;  ///< at which the text of the round begins
        std::uint64_t bytes = 0;
    };

    std::uint64_t allowance_;
    std::deque<Part> parts_;     ///< the oldest comes first
    std::vector<Share*> large_;  ///< those with more than the allowance
    Round last_round_;
    // Offsets in the output, counted from the first round that this node applied.
    std::uint64_t last_round_begins_ = 0;
    std::uint64_t end_ = 0;
};

}  // namespace anel
