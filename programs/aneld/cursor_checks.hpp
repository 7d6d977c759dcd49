// When a client resumes a session, its hello contains a cursor: the ledger position of its last acknowledged message.
// The hello is passed to the core only if the ledger still contains that position (docs/internals/design.md, promise S7).
//
// For example, client "tea" receives an ack for sequence 50. Then a snapshot that ends at sequence 30 is restored, and
// other clients write 31 to 60. The round that contains sequence 50 now has a different hash, so the next hello from
// "tea" is rejected with `other_history`.
#pragma once

#include <filesystem>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <variant>
#include <vector>

#include "common/os/worker.hpp"
#include "ring/core/io.hpp"
#include "ring/driver/ledger_queue.hpp"
#include "ring/transport/mailbox.hpp"
#include "store/read/folder_reader.hpp"

namespace anel {

/// Reads the folder on a separate thread, so that connecting clients do not delay the token.
class CursorChecks {
public:
    /// Either the hello to pass to the core, or the rejection to send.
    using Verdict = std::variant<ClientArrived, ReplyClient>;

    /// @param remote  used to check whether a replica is up to date; null if the folder is not a replica
    CursorChecks(std::filesystem::path folder, LedgerId ledger, LedgerQueue* remote);

    /// Returns true if the request is a hello whose cursor needs checking. The verdict is then delivered later.
    [[nodiscard]] bool takes(const ClientArrived& arrived);
    [[nodiscard]] Mailbox<Verdict>& verdicts() { return verdicts_; }

private:
    struct Shown {
        ClientArrived arrived;
        HelloRequest hello;
    };
    void judge_waiting();
    void judge(FolderReader& reader, std::vector<Shown> hellos);
    /// Waits until the replica contains every round decided so far. Returns false on timeout.
    [[nodiscard]] bool catch_up(FolderReader& reader);

    std::filesystem::path folder_;
    LedgerId ledger_;
    LedgerQueue* remote_;
    /// Keeps the promise alive, so that the future times out instead of throwing if the ledger drops the request.
    std::shared_ptr<std::promise<Round>> asked_;
    std::future<Round> last_round_;  ///< valid while a query to the remote ledger is pending
    Mailbox<Verdict> verdicts_;
    std::mutex mutex_;  ///< guards `waiting_`
    std::vector<Shown> waiting_;
    std::optional<FolderReader> reader_;
    Worker worker_{"anel-cursors", [this] { reader_.reset(); }};
};

}  // namespace anel
