// Which machine's folder stores each named reader (docs/decisions/0064).
//
// A reader that reaches the ring through one address, such as a Kubernetes Service, meets another node each time. There
// its name is unknown, so it would begin again, and leave a second name that holds back retention. So the servers list the
// home of each name, and a node that lacks a name makes it only if no other folder is its home.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "common/reading/source.hpp"
#include "ring/os/folder.hpp"
#include "ring/services/replicated/shared_value.hpp"

namespace anel {

/// Every few seconds it lists the folder as the home of the names that it has. That covers names that were made in the
/// folder itself or by release 1.0, names that were removed, and a list that the servers have lost.
class ReaderHomes {
public:
    /// @param list, folders  must outlive this object   @param self  only for the errors of other nodes
    ReaderHomes(SharedValue& list, const Folders& folders, NodeId self);

    /// Checks that this folder may answer the request, and becomes the home of a name that the request will make. It asks
    /// the servers only if the folder lacks the name, and may then wait for some seconds.
    /// @return a lock to hold until the name is made, or else the next turn would not find it and drop its home. No error
    ///         is final, so the reader tries other nodes
    [[nodiscard]] ReadResult<std::unique_lock<std::mutex>> admit(const CommitCursor& request);

private:
    void run(const std::stop_token& stop);
    /// @param name  empty, or one that the folder lacks. It is listed, too, if it has no other home and `claims_it`
    /// @return the node that last had the other home of `name`
    [[nodiscard]] Result<std::optional<NodeId>> update(const std::string& name, bool claims_it);

    SharedValue& list_;
    const Folders& folders_;
    NodeId self_;
    std::mutex mutex_;  ///< for `list_`
    std::condition_variable_any stopped_;
    std::jthread thread_;
};

}  // namespace anel
