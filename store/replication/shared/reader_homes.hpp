// Tracks which machine's folder stores each named reader.
//
// A reader that connects through a single address, such as a Kubernetes Service, may get a different node each time.
// Only one node has the reader's cursor. On any other node, the reader would start over and create a second cursor,
// which would block retention. To prevent this, the servers record which folder stores each reader (its "home"). A node
// creates a named reader only if that reader has no home yet.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "common/files/data_folder/folders.hpp"
#include "common/reading/source.hpp"
#include "store/replication/shared/shared_value.hpp"

namespace anel {

/// Publishes this folder's named readers to the servers every few seconds. This adds readers that were created locally,
/// drops deleted readers, and rebuilds the list if the servers have lost it.
class ReaderHomes {
public:
    /// @param list, folders  must outlive this object
    /// @param self  shown in other nodes' error messages
    ReaderHomes(SharedValue& list, const Folders& folders, NodeId self);

    /// Checks that this folder may serve the request, and claims the name if the request will create it. For an unknown
    /// name, this queries the servers and may block for a few seconds. All errors are retryable, so the reader tries
    /// other nodes.
    /// Fails with `unreachable` if another node stores the reader, or with `unreadable` if the servers or the folder
    /// cannot be read.
    /// @return a lock that the caller must hold until it has created the reader. Otherwise, the periodic update would
    ///     unregister the name.
    ReadResult<std::unique_lock<std::mutex>> admit(const CommitCursor& request);

private:
    void run(const std::stop_token& stop);
    /// @param name  a reader to look up that is not in this folder, or an empty string
    /// @param claims_name  whether to register `name` for this folder if no other folder stores that reader
    /// @return the node last known to store `name`, if it is stored elsewhere
    Result<std::optional<NodeId>> update(const std::string& name, bool claims_name);

    SharedValue& list_;
    const Folders& folders_;
    NodeId self_;
    std::mutex mutex_;  ///< guards `list_`
    std::condition_variable_any stopped_;
    std::jthread thread_;
};

}  // namespace anel
