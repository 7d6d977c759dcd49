// A MessageSource that reads from the nodes' feeds (docs/reference/protocol.md, part 3). It runs an Asker on real sockets.
#pragma once

#include "client/src/links.hpp"
#include "client/src/session/asker.hpp"

namespace anel::client {

/// An error is only returned after every node has been tried, because one replica may have files that another has lost.
/// The result is the first permanent error, or `unreachable` if there was none. The next call tries all nodes again.
/// The reading functions can fail with any permanent error in ReadFault, with `unreachable`, or with `unreadable` if a
/// response does not match the request.
class FeedSource final : public MessageSource {
public:
    /// Fails with `bad_configuration` if an address or the key is invalid.
    /// Also fails with `io_failed` if the sockets cannot be created.
    /// @param feeds  "host:port" addresses
    /// @param key_file  a file created by `anel key new`
    static Result<std::unique_ptr<FeedSource>> open(const std::vector<std::string>& feeds,
                                                    const std::optional<std::filesystem::path>& key_file);

    ReadResult<std::optional<Bounds>> find(const Search& search, std::chrono::milliseconds wait) override;
    ReadResult<std::optional<ReadBatch>> read(const Cursor& cursor, std::size_t bytes,
                                              std::chrono::milliseconds wait) override;
    /// Asks a node for the next step of a search. It may make no progress if the node is busy, or has nothing new.
    /// The text is valid until the next call.
    ReadResult<std::optional<Matches>> search(const FeedSearch& request, std::chrono::milliseconds wait);
    /// Commits use a separate connection. With a replicated ledger, they go only to the first feed, because the
    /// reader's cursor is stored in that node's data folder. A commit fails with `unreachable` after a minute, even if
    /// the feed still responds to other requests.
    ReadResult<std::optional<CommittedCursor>> commit_cursor(const CommitCursor& request,
                                                             std::chrono::milliseconds wait) override;

private:
    FeedSource(std::vector<std::string> feeds, std::optional<Key> key, std::size_t links_max);

    /// Tries each node in turn until one responds successfully.
    ReadResult<std::optional<FeedAnswer>> ask(const FeedRequest& request, std::chrono::milliseconds wait);
    /// Handles a frame or a connection event. Returns a value only for a successful response to the current request.
    [[nodiscard]] std::optional<FeedAnswer> take(Links::Arrival arrival);
    /// Performs the asker's actions, and returns its error once every feed has failed.
    ReadResult<void> perform_actions();

    std::optional<Key> key_;
    std::unique_ptr<FeedSource> committer_;   ///< created by the first call to commit_cursor()
    std::optional<CommitCursor> committing_;  ///< the outstanding commit
    Instant commit_deadline_{};
    zmq::context_t context_{1};
    Links links_;
    Asker asker_;
    zmq::message_t received_;  ///< the buffer that the last response points into
};

}  // namespace anel::client
