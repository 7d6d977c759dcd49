// Keeps the keys of this node the same as those of its ring on several machines (docs/decisions/0036).
//
// Twice a second it reads the ring's keys, merges what its folder knows and what `anel key` has left there, and gives
// the result to the ports. Then it writes the value back, if that differs, with a line that says which version this
// node serves by. Every five seconds it writes in any case, because only a write shows that what it read was the
// newest.
//
// For example, alice is removed in version 8 while node 2 is frozen. Nodes 0 and 1 say "8". Node 2 has last written
// before that, so 30 s later it serves nobody, whenever it wakes up. Then the others take its line out, all lines say
// "8", and `anel key remove` says that it is done.
#pragma once

#include <chrono>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <thread>
#include <variant>

#include "anel/ids.hpp"
#include "ring/services/keys/client_keys.hpp"
#include "ring/services/keys/shared_key_files.hpp"
#include "ring/services/replicated/shared_value.hpp"
#include "ring/services/replicated/warnings.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

class KeySync {
public:
    struct Options {
        std::filesystem::path folder;  ///< the data folder, which has its ledger
        NodeId self;
        std::chrono::milliseconds hold = keys_hold_for;  ///< the same for all nodes; the other times follow from it
        std::shared_ptr<Warnings> warnings = std::make_shared<Warnings>();  ///< set if the keys cannot be stored
    };
    /// Returns when it has the ring's present keys, however long the engine takes; the log says what it waits for.
    /// @param value  must outlive this object
    /// @return `folder_unusable`, `io_failed`: the folder's keys cannot be read
    [[nodiscard]] static Result<std::unique_ptr<KeySync>> start(SharedValue& value, Options options);
    /// Tells the ring that this node serves nobody any more, so its ports must be closed by now.
    ~KeySync();

    /// Readable when read() has news.
    [[nodiscard]] int descriptor() const { return news_.descriptor(); }
    /// From this call on, the caller serves by these keys. Only then is the ring told so.
    [[nodiscard]] ClientKeys read();

private:
    using Clock = std::chrono::steady_clock;
    /// A node that has not reported the newest version.
    struct Lagging {
        std::uint64_t version = 0;
        Clock::time_point since;
    };
    KeySync(SharedValue& value, Options options, Folders folders);
    [[nodiscard]] Result<void> read_folder();
    /// One cycle, and the lines for the log. @return how long to wait before the next one
    std::chrono::milliseconds turn();
    /// @return false: another node wrote first
    [[nodiscard]] Result<bool> cycle();
    void add_changes(SharedKeys& keys, const std::map<std::string, KeySet>& changes,
                     const std::vector<ClientFile>& secrets);
    void drop_silent_nodes(SharedKeys& keys);
    [[nodiscard]] KeyHolder own_line(const SharedKeys& keys);
    /// Waits until read() has returned them. @return false: the node ends
    [[nodiscard]] bool hand_over(const SharedKeys& keys, const std::vector<ClientFile>& secrets);
    void hold_until(Clock::time_point until);
    /// Writes them into the folder, and then removes the changes. A failure sets a warning, and is retried.
    void store(const SharedKeys& keys, const std::map<std::string, KeySet>& changes);
    void leave();

    SharedValue& value_;
    Options options_;
    FileSystem files_;
    Folders folders_;
    std::uint64_t index_ = 0;  ///< of this node's line among those of all nodes
    KeySet brought_;           ///< the keys that the folder had before its first key sync with a ring
    KeySet known_;             ///< all that this folder has seen of the ring's keys
    SharedKeys stored_;        ///< in the folder
    SharedKeys handed_;        ///< to the ports
    std::vector<std::string> handed_secrets_;
    std::optional<KeyPair> pair_;
    std::map<std::uint64_t, Lagging> lagging_;
    Clock::time_point renew_at_{};
    Clock::time_point warn_at_;  ///< from then on, a cycle that fails is logged
    std::string engine_error_;   ///< this and the next: as last logged
    std::string pair_error_;
    bool engine_answers_ = false;
    bool started_ = false;

    Mailbox<std::monostate> news_;
    std::mutex mutex_;  ///< guards the next three
    ClientKeys served_;
    bool taken_ = true;
    bool stopped_ = false;
    std::condition_variable moved_;
    std::thread thread_;
};

}  // namespace anel
