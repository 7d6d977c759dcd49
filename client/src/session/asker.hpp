// A reader's protocol logic: which feed to ask, and when to give up on it. It does not use sockets, clocks or threads.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <utility>

#include "client/src/session/adaptive_timeout.hpp"
#include "client/src/session/dialer.hpp"
#include "common/protocol/feed_protocol.hpp"

namespace anel::client {

/// Sends one request at a time to one feed, and fails over on errors. While that feed is unresponsive, it tries others
/// in parallel. The Python library follows the same rules, and both are tested with the traces in tests/traces/readers.
class Asker {
public:
    static constexpr std::chrono::milliseconds timeout_max = 60 * feed_heartbeat;
    /// Returns when a request on a link times out. See Dealer::deadline().
    using Deadline = std::function<Instant(LinkNumber, Instant asked_at, Duration timeout)>;

    Asker(Dialer dialer, Deadline deadline) : dialer_{std::move(dialer)}, deadline_{std::move(deadline)} {}

    /// Sends the request unless it is already in flight, and handles timeouts. Returns the time of the next tick.
    [[nodiscard]] Instant tick(const FeedRequest& request, Instant now);
    void take_event(LinkNumber link, const Input& event, Instant now);
    /// Returns a value, which points into `frame`, only for a successful response to the current request.
    [[nodiscard]] std::optional<FeedAnswer> take_frame(LinkNumber link, BytesView frame, Instant now);

    /// Once every feed has failed, returns the first permanent error or else `unreachable`, and starts a new pass.
    [[nodiscard]] std::optional<ReadError> take_error();
    /// Returns what the caller must perform before its next call to tick().
    [[nodiscard]] Actions take_actions() { return std::exchange(actions_, {}); }

    /// Disconnects if a different request is in flight, so that its late response cannot be mistaken for this one's.
    void cancel_other_than(const FeedRequest& request);
    /// Forgets all feeds but the first. Returns true if that is the current one.
    bool keep_first_feed();
    [[nodiscard]] const std::vector<std::string>& feeds() const { return dialer_.nodes(); }

private:
    struct Awaited {
        std::string feed;
        Instant since;
    };

    void send(LinkNumber link, const FeedRequest& request, Instant now);
    void dial(Instant now);
    void expire(Instant now);
    [[nodiscard]] Instant unreachable_at(LinkNumber link) const;
    [[nodiscard]] bool stands_still(const FeedRequest& request, const FeedAnswer& answer);
    void record_failure(const std::string& feed, const ReadError& error);
    void leave(LinkNumber link, Instant now);
    void disconnect();
    void forget_closed_links();

    Dialer dialer_;
    Deadline deadline_;
    Actions actions_;
    std::map<LinkNumber, Awaited> awaited_;  ///< the links that owe a response
    std::set<std::string> failed_;           ///< the feeds that have failed in the current pass
    std::string last_failure_;
    std::optional<ReadError> refusal_;  ///< the first permanent error in the current pass
    std::optional<FeedRequest> asked_;  ///< the outstanding request on the chosen link
    Instant asked_at_{};
    AdaptiveTimeout timeout_{2 * feed_heartbeat, timeout_max};  ///< how long to wait before also trying other links
    bool is_dialing_ = true;
    unsigned empty_answers_ = 0;  ///< consecutive empty batches on the chosen link
};

}  // namespace anel::client
