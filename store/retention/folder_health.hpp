// Watches a data folder for its node: the output, backups, signers, damaged messages, missing files and free space.
#pragma once

#include <algorithm>
#include <atomic>

#include "common/base/log_limit.hpp"
#include "common/os/clock.hpp"
#include "common/os/synchronized.hpp"
#include "ring/ledger/durable_rounds.hpp"
#include "ring/ledger/output_settings.hpp"
#include "store/read/reader_names.hpp"
#include "store/retention/change_gate.hpp"
#include "store/retention/disk_space.hpp"
#include "store/retention/inventory.hpp"

namespace anel {

/// Warnings are listed in this order.
enum class WarningCode {
    settings,        ///< the node's settings differ from the ledger's
    output_changed,  ///< see OutputCheck
    output_healed,   ///< missing text was written again within the last day
    backup_failed,   ///< the last update or audit of one backup has failed
    signer_stalled,
    damaged,  ///< a message is unreadable, a file is missing, or the off-site copy has failed its check
    not_compressed,
    deleted_files_open,
    disk_low,
    retention_failed,
    retention_blocked,  ///< see FolderReport::blocker
};

/// Callers must only depend on `code`. The text is meant for users, and suggests a fix.
struct Warning {
    WarningCode code;
    std::string text;
    friend bool operator==(const Warning&, const Warning&) = default;
};

/// The results of one scan of the folder.
struct FolderReport {
    OutputSettings settings;  ///< the defaults if they could not be read
    DiskSpace disk;
    std::vector<ReaderName> readers;
    std::optional<std::chrono::seconds> backup_age;  ///< the time since the last `anel backup --update`, if any
    std::optional<std::chrono::seconds> audit_age;   ///< the same for its last clean audit
    std::optional<std::chrono::seconds> upload_age;  ///< the same for the off-site copy
    bool is_held_by_backup = false;                  ///< a file is due for deletion, but a backup lacks it
    std::string blocker;  ///< describes the reader or oversized file that blocks retention, or would block it
    std::vector<Warning> warnings;

    void warn(WarningCode code, std::string text) { warnings.push_back({code, std::move(text)}); }
    [[nodiscard]] auto count(WarningCode code) const { return std::ranges::count(warnings, code, &Warning::code); }
};

/// Notices within seconds if another program has deleted or replaced output.txt, or has changed its last 64 KiB. A rotation
/// or an unfinished write can look like a change for a moment, so only a fault that two runs in a row have found is reported.
class OutputCheck {
public:
    /// @param ledger  must outlive this object
    explicit OutputCheck(const KnownLedger& ledger) : ledger_{ledger} {}

    /// Call this about once a second. It reads the ledger only if output.txt has changed, or has a fault.
    /// @return a warning with a suggested fix, or an empty string
    [[nodiscard]] std::string run();

private:
    /// Returns the fault, or an empty string if there is none.
    Result<std::string> find_fault();

    const KnownLedger& ledger_;
    ChangeGate<std::int64_t> gate_;
    /// Kept between runs, because finding the last round anew means reading the whole journal.
    std::optional<DurableRounds> rounds_;
    std::optional<IndexEntry> changed_;  ///< a round with wrong text, which may no longer be near the end
    std::string fault_;                  ///< what the last run found
};

/// Runs on the retention thread, which adds its own warnings between inspect() and publish().
class FolderHealth {
public:
    /// Returns the node's warnings about the ledger's settings.
    using CheckSettings = std::function<std::vector<std::string>(const OutputSettings&)>;

    /// @param ledger  must outlive this object
    FolderHealth(const KnownLedger& ledger, CheckSettings check_settings)
        : ledger_{ledger}, check_settings_{std::move(check_settings)} {}

    /// Fills in the report, whose `disk` must be set. Fails like read_settings() or list_readers().
    Result<void> inspect(const Folders& folders, Inventory& inventory, FolderReport& report);
    /// Logs the new warnings, and hands the report to other threads.
    void publish(FolderReport report);

    /// The report is at most about a second old. Thread-safe.
    [[nodiscard]] FolderReport last_report() const { return published_.now(); }
    /// Reports that a message could not be read, which raises a warning until it is readable again. Thread-safe.
    void check_again(Sequence damaged) { damaged_ = damaged.value; }

private:
    /// Looks for stalled signers, and rereads the messages that were reported as damaged. A signer is stalled if it had
    /// messages to sign at the last call and has not advanced since.
    void check_messages(const std::vector<ReaderName>& readers);

    const KnownLedger& ledger_;
    CheckSettings check_settings_;
    OutputCheck output_check_{ledger_};
    Instant check_output_at_ = steady_now() + std::chrono::seconds{1};
    std::string output_fault_;  ///< the last result of `output_check_`
    Instant check_messages_at_;
    std::vector<Warning> message_warnings_;              ///< the last results of check_messages()
    std::set<std::pair<std::string, Sequence>> behind_;  ///< the names and cursors of the signers that were behind
    std::map<Sequence, std::string> damage_;             ///< the read error of each damaged message
    std::atomic<std::uint64_t> damaged_ = 0;             ///< the sequence passed to check_again(), or 0
    LogLimit blocked_limit_{std::chrono::minutes{1}};    ///< a slow reader raises this warning anew for every file
    Synchronized<FolderReport> published_;
};

}  // namespace anel
