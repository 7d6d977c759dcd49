// Tracks the readers that are waiting for messages, and decides which to answer. This class performs no I/O.
//
// Only requests are stored; messages are read when the answer is sent. A reader's new request replaces its previous
// one.
//
// Readers are grouped by key or by address (see Sender in sender.hpp), and no group can starve another. A group is
// served only while it occupies less buffer space than remains free. If too many readers are waiting, we reject one
// from the largest group. The groups also take turns to search.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "common/base/instant.hpp"
#include "common/protocol/feed_protocol.hpp"
#include "ring/core/clients/sender.hpp"
#include "ring/core/io.hpp"

namespace anel {

struct RefusedReader {
    Connection to;
    ReadError why;
};

class WaitingReaders {
public:
    struct Waiting {
        Connection from;
        Sender sender;
        FeedRequest request;
        Instant until;
        Round known{};            ///< the last round that the node had heard of when the request arrived
        bool may_search = false;  ///< this is a search, and the last serve_due() found capacity for its response

        /// Where a read or a search starts.
        [[nodiscard]] Cursor cursor() const;
        [[nodiscard]] bool is_commit() const { return std::holds_alternative<CommitCursor>(request); }
        [[nodiscard]] bool repeats(const Waiting& other) const {
            return request == other.request && sender == other.sender;
        }
    };
    using BytesOf = std::map<Sender, std::uint64_t>;
    /// Answers a request, and returns the size of the response in bytes.
    using Serve = std::function<std::size_t(const Waiting&)>;

    explicit WaitingReaders(std::size_t readers_max = limits::feed_readers_max) : readers_max_{readers_max} {}

    /// Queues a reader's request.
    /// @param known  see Waiting. A search waits until the folder has this round, or until its deadline.
    /// @return the refusal to send, if this reader was rejected or another reader was evicted to make room
    [[nodiscard]] std::optional<RefusedReader> add_request(const Connection& from, const Sender& sender,
                                                           BytesView frame, Instant now, Round known = {});

    void folder_ends_with(Round last) { folder_round_ = last; }
    /// Whether this reader is due to be told where the log ends, but the folder lacks rounds from before its request.
    [[nodiscard]] bool is_folder_behind(const Waiting& reader, Instant now) const;
    /// The same for any waiting reader.
    [[nodiscard]] bool is_folder_behind(Instant now) const;

    /// Serves the requests that are due, in order of arrival, and removes them. Commits stay in the queue.
    /// A search is due only at its deadline, when the reader must be told to ask again. One that follows is due
    /// like a read.
    /// @param end  the sequence number of the last durable message
    /// @param capacity  how many bytes may be sent now
    /// @param in_flight  the size of the earlier responses that are still buffered for each group of readers
    /// @param is_congested  if set, tells which connections must wait for capacity in any case
    /// @return the readers that timed out waiting for capacity
    [[nodiscard]] std::vector<RefusedReader> serve_due(Sequence end, std::uint64_t capacity, BytesOf in_flight,
                                                       Instant now, const Serve& serve,
                                                       const std::function<bool(const Connection&)>& is_congested = {});
    [[nodiscard]] std::optional<Waiting> oldest_commit() const;
    /// Removes and returns the readers with the same sender and request as `served`, on any connection.
    [[nodiscard]] std::vector<Waiting> take_equal(const Waiting& served);
    /// Returns the oldest search of the group whose turn it is, and leaves it in the queue. Call serve_due() first.
    [[nodiscard]] std::optional<Waiting> next_search();
    /// Removes and returns the newest reader with the same sender and request as `served`. An older one may be a
    /// connection that the reader has given up.
    [[nodiscard]] std::optional<Waiting> take_newest_equal(const Waiting& served);
    /// Rejects all waiting readers with this error.
    [[nodiscard]] std::vector<RefusedReader> refuse_all(const ReadError& why);

    [[nodiscard]] std::size_t waiting() const { return waiting_.size(); }
    /// Whether the last serve_due() ran out of capacity before serving all readers that have messages available.
    [[nodiscard]] bool lacks_capacity() const { return lacks_capacity_; }
    /// Returns the earliest deadline for responding to a waiting reader. Commits have no deadline.
    [[nodiscard]] std::optional<Instant> next_wakeup() const;

private:
    /// A reader that asks again within this time may get twice as much, which still arrives well before its timeout.
    static constexpr std::chrono::milliseconds growth_window{400};
    struct Served {
        Instant at;
        std::uint64_t allowed = 0;  ///< in bytes, like `sent`
        std::uint64_t sent = 0;
    };
    /// Returns the size limit for this reader's next response.
    [[nodiscard]] std::uint64_t size_for(const Connection& reader, Instant now) const;

    std::map<Connection, Served> served_;  ///< the last response to each reader that is catching up
    std::size_t readers_max_;
    Round folder_round_;
    Sender searched_last_;
    bool lacks_capacity_ = false;
    std::deque<Waiting> waiting_;  ///< in order of arrival, which is also the order of `until`
};

}  // namespace anel
