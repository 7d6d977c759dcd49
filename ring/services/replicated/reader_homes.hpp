// Tracks which machine's folder stores each named reader.
//
// A reader that connects through a single address, such as a Kubernetes Service, may get a different node each time.
// That node would not know the reader's name, so the reader would start over and leave a second cursor that blocks
// retention. To prevent this, the servers record each name's home folder. A node creates a name only if no other folder
// is its home.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "common/reading/source.hpp"
#include "ring/os/folder.hpp"
#include "ring/services/replicated/shared_value.hpp"

namespace anel {

/// Every few seconds, registers this folder as the home of its readers. This handles names that were created locally or
/// by release 1.0, names that were removed, and a list that the servers have lost.
class ReaderHomes {
public:
    /// @param list, folders  must outlive this object
    /// @param self  shown in other nodes' error messages
    ReaderHomes(SharedValue& list, const Folders& folders, NodeId self);

    /// Checks that this folder may serve the request, and claims the name if the request will create it. For an unknown
    /// name, this queries the servers and may block for a few seconds. All errors are retryable, so the reader tries
    /// other nodes.
    /// @return a lock to hold until the name is created, so that the periodic update does not drop the claim
    [[nodiscard]] ReadResult<std::unique_lock<std::mutex>> admit(const CommitCursor& request);

private:
    void run(const std::stop_token& stop);
    /// @param name  an optional name that the folder lacks. It is claimed if `claims_it` is set and it has no other
    ///     home
    /// @return the node last known to store `name`, if it is stored elsewhere
    [[nodiscard]] Result<std::optional<NodeId>> update(const std::string& name, bool claims_it);

    SharedValue& list_;
    const Folders& folders_;
    NodeId self_;
    std::mutex mutex_;  ///< guards `list_`
    std::condition_variable_any stopped_;
    std::jthread thread_;
};

}  // namespace anel
