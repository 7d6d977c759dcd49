// The feeds of a ring's nodes as a source of messages (docs/PROTOCOL.md, part 3). It asks one node at a time, and turns
// to the next if that one cannot help.
#pragma once

#include "client/src/dealer.hpp"
#include "client/src/resolver.hpp"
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
    FeedSource(std::vector<Endpoint> addresses, std::optional<Key> key);

    /// Asks one node after the other, until one gives an answer that is no error.
    [[nodiscard]] ReadResult<std::optional<FeedAnswer>> ask(const FeedRequest& request, std::chrono::milliseconds wait);
    /// Asks the present node. @return none: it has not answered yet
    [[nodiscard]] ReadResult<std::optional<FeedAnswer>> ask_node(const FeedRequest& request, Instant until);
    /// @return false: its name is still being looked up
    [[nodiscard]] ReadResult<bool> connect();
    [[nodiscard]] ReadResult<bool> receive(Instant until);
    void leave_node();

    std::vector<Endpoint> addresses_;
    std::optional<Key> key_;
    std::unique_ptr<FeedSource> committer_;  ///< serves commit_cursor(); made by its first call
    zmq::context_t context_{1};
    Dealer dealer_;
    Resolver resolver_{nullptr};
    std::size_t at_ = 0;                ///< the present node
    unsigned empty_answers_ = 0;        ///< of the present node, in a row
    std::size_t failures_ = 0;          ///< in this lap
    bool has_timed_out_ = false;        ///< in this lap
    std::optional<ReadError> refusal_;  ///< the first final error of this lap
    Instant pause_until_{};             ///< after a lap in which every node failed
    std::optional<FeedRequest> asked_;  ///< sent to the present node, and not answered yet
    Instant asked_at_{};
    std::chrono::milliseconds timeout_;  ///< for a silence. It grows while no node answers, because links may be slow
    zmq::message_t received_;
};

}  // namespace anel::client
