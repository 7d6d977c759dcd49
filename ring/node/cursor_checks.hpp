// A client that resumes a session sends the cursor after its last ack. The core gets its hello only if the ledger
// contains that cursor (docs/DESIGN.md, promise S7). FolderReader does the comparison, as it does for readers.
//
// For example, "tea" was acked sequence 50. Then a snapshot that ends with 30 is restored, and others write 31 to 60.
// The round of 50 has another hash now, so the next hello of "tea" is refused with `other_history`.
#pragma once

#include <condition_variable>
#include <filesystem>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <variant>
#include <vector>

#include "ring/core/io.hpp"
#include "ring/node/ledger_queue.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

class FolderReader;

/// Reads the folder on a thread of its own, so that the token does not wait while clients connect.
class CursorChecks {
public:
    /// The hello, for the core, or its refusal.
    using Verdict = std::variant<ClientArrived, ReplyClient>;

    /// @param remote  null if the folder is the ledger itself. Otherwise it is a replica, which may be behind
    CursorChecks(std::filesystem::path folder, LedgerId ledger, LedgerQueue* remote);

    /// @return false: the request is no hello with a cursor that has to be checked. Otherwise a verdict follows.
    [[nodiscard]] bool takes(const ClientArrived& arrived);
    [[nodiscard]] Mailbox<Verdict>& verdicts() { return verdicts_; }

private:
    struct Shown {
        ClientArrived arrived;
        HelloRequest hello;
    };
    void run(const std::stop_token& stop);
    void judge(FolderReader& reader, std::vector<Shown> hellos);
    /// Waits until the replica has every round that is decided now. @return false: that took too long
    [[nodiscard]] bool catch_up(FolderReader& reader);

    std::filesystem::path folder_;
    LedgerId ledger_;
    LedgerQueue* remote_;
    /// We hold the promise too, so that a request that the ledger drops times out instead of throwing.
    std::shared_ptr<std::promise<Round>> asked_;
    std::future<Round> last_round_;  ///< valid while the remote ledger owes an answer
    Mailbox<Verdict> verdicts_;
    std::mutex mutex_;  ///< guards `waiting_`
    std::condition_variable_any came_;
    std::vector<Shown> waiting_;
    std::jthread thread_;  ///< last, because it uses the other members
};

}  // namespace anel
