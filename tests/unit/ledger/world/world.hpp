// Helpers for the ledger tests: temporary data folders, simple test rounds, and child processes.
#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <string>

#include "ring/ledger/file_ledger.hpp"
#include "tests/support/fail_points/fail_points.hpp"
#include "tests/unit/temporary_folder.hpp"

namespace anel::test {

/// Returns the contents of a file, or an empty string if it does not exist.
[[nodiscard]] std::string content_of(const std::filesystem::path& file);
/// Overwrites part of a file in place.
void overwrite(const std::filesystem::path& file, std::uint64_t offset, std::string_view bytes);
/// Returns the contents of all output files, concatenated in order.
[[nodiscard]] std::string output_of(const std::filesystem::path& folder);

/// A temporary data folder, which is deleted on destruction.
class Folder : public testing::TemporaryFolder {
public:
    Folder() : TemporaryFolder{"ledger"} {}
    [[nodiscard]] std::string output() const;
    [[nodiscard]] std::vector<std::uint64_t> numbers(const char* folder) const;
};

/// Arms fail points, and disarms them on destruction.
struct Armed {
    explicit Armed(std::string_view text);
    Armed(const Armed&) = delete;
    Armed& operator=(const Armed&) = delete;
    ~Armed();
};

/// Builds the standard test round: one message from client "c", whose client sequence equals the round number.
[[nodiscard]] RoundRecord make_round(std::uint64_t round, std::string_view who = "a", std::size_t filler = 0);
[[nodiscard]] std::string text_of(std::uint64_t round, std::string_view who = "a", std::size_t filler = 0);
/// Returns the session table as of `round`.
[[nodiscard]] Snapshot make_snapshot(std::uint64_t round);

[[nodiscard]] LedgerOptions options_for(const Folder& folder);

/// Opens a ledger, and fails the test on an error.
[[nodiscard]] std::unique_ptr<FileLedger> must_open(const LedgerOptions& options);
[[nodiscard]] Grant must_grant(FileLedger& ledger, std::uint64_t highest_named);
/// Writes the round's record, decides it and writes its text.
[[nodiscard]] Result<void> append(FileLedger& ledger, SegmentNumber segment, const RoundRecord& record);
void must_append(FileLedger& ledger, SegmentNumber segment, const RoundRecord& record);
/// Syncs the segment, and waits until `round` is durable.
void must_sync(FileLedger& ledger, SegmentNumber segment, std::uint64_t round);
void must_checkpoint(FileLedger& ledger, std::uint64_t round);

/// Runs `work` in a child process, and returns its exit code or the negated signal number. The child is killed if it
/// exceeds the test timeout, or if the parent exits.
int in_process(const std::function<int()>& work);
[[nodiscard]] int start_process(const std::function<int()>& work);
int wait_process(int pid);
/// Restarts the timeout of a child process. Call this from a long-running child that is making progress.
void renew_deadline();

/// Returns a fake boot id, which differs from the real one.
[[nodiscard]] BootId boot(char name);

}  // namespace anel::test
