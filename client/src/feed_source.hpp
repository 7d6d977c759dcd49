// A MessageSource that reads from the nodes' feeds (docs/PROTOCOL.md, part 3). It uses one node at a time, and fails
// over on errors. While a node is unresponsive, it tries other connections in parallel (session/dialer.hpp).
#pragma once

#include <map>
#include <set>

#include "client/src/links.hpp"
#include "client/src/session/adaptive_timeout.hpp"
#include "client/src/session/dialer.hpp"
#include "common/feed_protocol.hpp"
#include "common/instant.hpp"

namespace anel::client {

/// An error is only returned after every node has been tried, because one replica may have files that another has lost.
/// The result is the first permanent error, or `unreachable` if there was none. The next call tries all nodes again.
class FeedSource final : public MessageSource {
public:
    /// Fails with `bad_configuration` if an address or the key is invalid.
    /// @param feeds  "host:port" addresses
    /// @param key_file  a file created by `anel key new`
    [[nodiscard]] static Result<std::unique_ptr<FeedSource>> open(const std::vector<std::string>& feeds,
                                                                  const std::optional<std::filesystem::path>& key_file);

    [[nodiscard]] ReadResult<std::optional<Bounds>> find(const Search& search, std::chrono::milliseconds wait) override;
    [[nodiscard]] ReadResult<std::optional<ReadBatch>> read(const Cursor& cursor, std::size_t bytes,
                                                            std::chrono::milliseconds wait) override;
    /// Commits use a separate connection. With a replicated ledger, they go only to the first feed, because the
    /// reader's cursor is stored in that node's data folder. A commit fails with `unreachable` after a minute, even if
    /// the feed still responds to other requests.
    [[nodiscard]] ReadResult<std::optional<CommittedCursor>> commit_cursor(const CommitCursor& request,
                                                                           std::chrono::milliseconds wait) override;

private:
    FeedSource(std::vector<std::string> feeds, std::optional<Key> key);

    /// Tries each node in turn until one responds successfully.
    [[nodiscard]] ReadResult<std::optional<FeedAnswer>> ask(const FeedRequest& request, std::chrono::milliseconds wait);
    /// Handles a frame or a connection event. Returns a value only for a successful response to the current request.
    [[nodiscard]] std::optional<FeedAnswer> take(Links::Arrival arrival);
    [[nodiscard]] ReadResult<FeedAnswer> decode(const FeedRequest& request) const;
    /// Sends the request unless it is already in flight, and handles timeouts. Returns the time of the next tick.
    [[nodiscard]] Instant tick(const FeedRequest& request);
    void send(LinkNumber link, const FeedRequest& request);
    void record_failure(LinkNumber link, const ReadError& error);
    [[nodiscard]] ReadError end_lap();
    void leave(LinkNumber link);
    void disconnect();
    void perform_actions();

    std::vector<std::string> feeds_;
    std::optional<Key> key_;
    std::unique_ptr<FeedSource> committer_;   ///< created by the first call to commit_cursor()
    std::optional<CommitCursor> committing_;  ///< the outstanding commit
    Instant commit_deadline_{};
    zmq::context_t context_{1};
    Links links_;
    Dialer dialer_;
    Actions actions_;                        ///< the dialer's pending actions
    std::map<LinkNumber, Instant> awaited_;  ///< when each link's outstanding request was sent
    std::set<std::string> failed_;           ///< the feeds that have failed in the current pass
    std::string last_failure_;
    std::optional<ReadError> refusal_;  ///< the first permanent error in the current pass
    std::optional<FeedRequest> asked_;  ///< the outstanding request on the chosen link
    Instant asked_at_{};
    AdaptiveTimeout timeout_;  ///< how long to wait for the chosen link before also trying others
    bool is_dialing_ = true;
    unsigned empty_answers_ = 0;  ///< consecutive empty batches on the chosen link
    zmq::message_t received_;     ///< the buffer that the last response points into
};

}  // namespace anel::client
