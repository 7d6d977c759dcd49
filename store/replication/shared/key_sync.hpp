// Synchronizes this node's keys with those of its replicated ring (docs/internals/decisions/0036).
//
// Twice a second, the node reads the ring's keys from the servers, merges in its local state and any changes from `anel
// key`, and applies the result to its ports. If anything changed, the node writes the keys back, along with a report
// that states which version it enforces. Reads can be stale, so the node also writes every five seconds. A successful
// write proves that the node has the latest keys, and renews its lease to serve clients.
//
// For example, alice is removed in version 8 while node 2 is frozen. Nodes 0 and 1 report version 8. Node 2's lease
// expires within 30 s, so it rejects all clients if it wakes up later. The other nodes then drop its report. All
// remaining reports show version 8, and `anel key remove` succeeds.
#pragma once

#include <chrono>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <stop_token>
#include <thread>
#include <variant>

#include "anel/ids.hpp"
#include "ring/transport/client_keys.hpp"
#include "ring/transport/mailbox.hpp"
#include "store/keys/shared_key_files.hpp"
#include "store/replication/shared/shared_value.hpp"
#include "store/replication/warnings.hpp"

namespace anel {

class KeySync {
public:
    struct Options {
        std::filesystem::path folder;  ///< a data folder that contains a ledger
        NodeId self;
        /// The lease period, which must be the same on all nodes; other intervals derive from it.
        std::chrono::milliseconds lease = key_lease;
        /// Receives a warning if the keys cannot be saved in the folder.
        std::shared_ptr<Warnings> warnings = std::make_shared<Warnings>();
    };
    /// Blocks until it has the ring's current keys, and logs the reason for any delay. Fails with `folder_unusable` or
    /// `io_failed` if the local keys cannot be read.
    /// Also fails like open_key_folders() or server_certificate().
    /// @param value  must outlive this object
    static Result<std::unique_ptr<KeySync>> start(SharedValue& value, Options options);
    /// Tells the ring that this node no longer serves clients. The ports must already be closed.
    ~KeySync();

    /// Becomes readable when read() has new keys.
    [[nodiscard]] int descriptor() const { return key_updates_.descriptor(); }
    /// The caller must enforce the returned keys from now on. Only after this call is their version reported to the
    /// ring.
    [[nodiscard]] ClientKeys read();

private:
    using Clock = std::chrono::steady_clock;
    /// A node that has not reported the newest version.
    struct Lagging {
        std::uint64_t version = 0;
        Clock::time_point since;
    };
    KeySync(SharedValue& value, Options options, Folders folders);
    Result<void> read_folder();
    /// Runs one cycle and logs the result. Returns the delay before the next cycle.
    std::chrono::milliseconds turn();
    /// Returns false if another node wrote first.
    Result<bool> cycle();
    void add_changes(SharedKeys& keys, const std::map<std::string, KeySet>& changes,
                     const std::vector<ClientFile>& secrets);
    void drop_silent_nodes(SharedKeys& keys);
    [[nodiscard]] KeyHolder own_line(const SharedKeys& keys);
    /// Waits until read() has returned these keys. Returns false if the node is shutting down.
    [[nodiscard]] bool hand_over(const SharedKeys& keys, const std::vector<ClientFile>& secrets);
    void hold_lease_until(Clock::time_point until);
    /// Writes the keys to the folder, and then deletes the applied changes. A failure raises a warning and is retried.
    void store(const SharedKeys& keys, const std::map<std::string, KeySet>& changes);
    void leave();

    SharedValue& value_;
    Options options_;
    Folders folders_;
    std::uint64_t index_ = 0;  ///< the key of this node's entry in SharedKeys::nodes
    KeySet initial_keys_;      ///< the keys that the folder had before it joined a replicated ring
    KeySet known_;             ///< the result of merging all key sets received so far
    SharedKeys stored_;        ///< last written to the folder
    SharedKeys handed_;        ///< last applied to the ports
    std::vector<std::string> handed_secrets_;
    std::optional<KeyPair> pair_;
    std::map<std::uint64_t, Lagging> lagging_;
    Clock::time_point renew_at_{};
    Clock::time_point warn_at_;  ///< failed cycles are logged after this time
    std::string engine_error_;   ///< the last server error that was logged, kept to avoid repeating it
    std::string pair_error_;
    bool engine_answers_ = false;
    bool started_ = false;

    Mailbox<std::monostate> key_updates_;
    std::mutex mutex_;  ///< guards the next two members
    ClientKeys served_;
    bool taken_ = true;
    std::stop_source stop_;
    std::condition_variable_any moved_;
    std::thread thread_;
};

}  // namespace anel
