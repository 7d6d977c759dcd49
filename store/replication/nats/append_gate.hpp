// Stops a node's appends, and with them its acks, while a replica of the log is not known to sync each write.
#pragma once

#include <mutex>
#include <set>
#include <string>
#include <utility>

namespace anel {

/// Thread-safe. The log asks, and watch_servers() decides.
///
/// A verdict covers only connections to servers that were running before its check began. So if all servers restart
/// with other settings, the node appends nothing until it has checked them again.
class AppendGate {
public:
    using ServerIds = std::set<std::string>;

    /// @param server_id  of the server that would get the append
    [[nodiscard]] bool is_open(const std::string& server_id) {
        const std::lock_guard lock{mutex_};
        if (covered_.contains(server_id)) return are_safe_;
        waiting_.insert(server_id);
        return false;
    }
    /// Returns the servers that wait for a verdict. Call this before the check.
    [[nodiscard]] ServerIds take_waiting() {
        const std::lock_guard lock{mutex_};
        return std::exchange(waiting_, {});
    }
    void set(bool are_safe, ServerIds covered) {
        const std::lock_guard lock{mutex_};
        are_safe_ = are_safe;
        covered_.merge(covered);
    }

private:
    std::mutex mutex_;
    bool are_safe_ = false;
    ServerIds covered_;  ///< grows by one for each restart of a server
    ServerIds waiting_;
};

}  // namespace anel
