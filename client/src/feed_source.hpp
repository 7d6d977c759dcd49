// The feeds of a ring's nodes as a source of messages (docs/PROTOCOL.md, part 3). It asks one node at a time, and turns
// to the next if that one cannot help. While a node is silent, new connections race against it (session/dialer.hpp).
#pragma once

#include <map>
#include <set>

#include "client/src/links.hpp"
#include "client/src/session/adaptive_timeout.hpp"
#include "client/src/session/dialer.hpp"
#include "common/feed_protocol.hpp"
#include "common/instant.hpp"

namespace anel::client {

/// Errors come only after every node has had its turn: on several machines each has its own files, so one may have what
/// another has lost. Then the error is the first final one, or else `unreachable`. Asking again begins the next lap.
class FeedSource final : public MessageSource {
public:
    /// @param feeds  "host:port" each   @param key_file  of `anel key new`
    /// @return `bad_configuration`: an address or the key cannot be read
    [[nodiscard]] static Result<std::unique_ptr<FeedSource>> open(const std::vector<std::string>& feeds,
                                                                  const std::optional<std::filesystem::path>& key_file);

    [[nodiscard]] ReadResult<std::optional<Bounds>> find(const Search& search, std::chrono::milliseconds wait) override;
    [[nodiscard]] ReadResult<std::optional<ReadBatch>> read(const Cursor& cursor, std::size_t bytes,
                                                            std::chrono::milliseconds wait) override;
    /// It has a connection of its own. On several machines it asks only the first feed, whose folder has the name.
    [[nodiscard]] ReadResult<std::optional<CommittedCursor>> commit_cursor(const CommitCursor& request,
                                                                           std::chrono::milliseconds wait) override;

private:
    FeedSource(std::vector<std::string> feeds, std::optional<Key> key);

    /// Asks one node after the other, until one gives an answer that is no error.
    [[nodiscard]] ReadResult<std::optional<FeedAnswer>> ask(const FeedRequest& request, std::chrono::milliseconds wait);
    /// @return the answer to the request, if this is one and it is not an error
    [[nodiscard]] std::optional<FeedAnswer> take(Links::Arrival arrival);
    [[nodiscard]] ReadResult<FeedAnswer> decode(const FeedRequest& request) const;
    /// Sends the request if no node has it, and acts on timeouts. @return when to call it again
    [[nodiscard]] Instant tick(const FeedRequest& request);
    void send(LinkNumber link, const FeedRequest& request);
    void record_failure(LinkNumber link, const ReadError& error);
    [[nodiscard]] ReadError end_lap();
    void leave(LinkNumber link);
    void disconnect();
    void perform_actions();

    std::vector<std::string> feeds_;
    std::optional<Key> key_;
    std::unique_ptr<FeedSource> committer_;  ///< serves commit_cursor(); made by its first call
    zmq::context_t context_{1};
    Links links_;
    Dialer dialer_;
    Actions actions_;                        ///< of the dialer, until they are performed
    std::map<LinkNumber, Instant> awaited_;  ///< since when each link owes an answer, until that counts as a failure
    std::set<std::string> failed_;           ///< the feeds that have failed in this lap
    std::string last_failure_;
    std::optional<ReadError> refusal_;  ///< the first final error of this lap
    std::optional<FeedRequest> asked_;  ///< sent over the chosen link, and not answered yet
    Instant asked_at_{};
    AdaptiveTimeout timeout_;  ///< other links race against the chosen one after this much silence
    bool is_dialing_ = true;
    unsigned empty_answers_ = 0;  ///< over the chosen link, in a row
    zmq::message_t received_;     ///< the last answer points into it
};

}  // namespace anel::client
