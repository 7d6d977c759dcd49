// Commits the cursors of named readers for the feed. A commit may wait for a sync or for the NATS servers, and the feed
// must keep serving its other readers meanwhile.
#pragma once

#include "common/os/worker.hpp"
#include "ring/services/feed/output_feed.hpp"
#include "ring/services/reading/folder_reader.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

/// The destructor waits for the commit in progress.
class CommitThread {
public:
    /// @param options  must outlive this object
    explicit CommitThread(const FeedOptions& options)
        : options_{options}, reader_{options.folder, options.known_durable} {}

    /// Starts a commit. The result of the previous one must have arrived in results().
    void start(CommitCursor request, NameUser user);
    [[nodiscard]] Mailbox<ReadResult<CommittedCursor>>& results() { return results_; }

private:
    [[nodiscard]] ReadResult<CommittedCursor> commit(const CommitCursor& request, const NameUser& user);

    const FeedOptions& options_;
    Mailbox<ReadResult<CommittedCursor>> results_;
    FolderReader reader_;
    Worker worker_{"anel-commit", [this] { reader_.close(); }};
};

}  // namespace anel
