// A small world for ledger tests: a folder, nodes that open a ledger in it, rounds that are easy to check.
#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <string>

#include "ring/ledger/file_ledger.hpp"
#include "tests/support/fail_points/fail_points.hpp"
#include "tests/unit/temporary_folder.hpp"

namespace anel::test {

/// Empty if there is no such file.
[[nodiscard]] std::string content_of(const std::filesystem::path& file);
/// Changes bytes of a file in place.
void overwrite(const std::filesystem::path& file, std::uint64_t offset, std::string_view bytes);
/// All files of the output, joined.
[[nodiscard]] std::string output_of(const std::filesystem::path& folder);

/// A folder for a ledger. It is gone with this object.
class Folder : public testing::TemporaryFolder {
public:
    Folder() : TemporaryFolder{"ledger"} {}
    [[nodiscard]] std::string output() const;
    [[nodiscard]] std::vector<std::uint64_t> numbers(const char* folder) const;
};

/// Fail points that are disarmed with this object.
struct Armed {
    explicit Armed(std::string_view text);
    Armed(const Armed&) = delete;
    Armed& operator=(const Armed&) = delete;
    ~Armed();
};

/// Round `round` as every test writes it: one message of client "c", whose client sequence is the round.
[[nodiscard]] RoundRecord make_round(std::uint64_t round, std::string_view who = "a", std::size_t filler = 0);
[[nodiscard]] std::string text_of(std::uint64_t round, std::string_view who = "a", std::size_t filler = 0);
/// The session table after `round`.
[[nodiscard]] Snapshot make_snapshot(std::uint64_t round);

[[nodiscard]] LedgerOptions options_for(const Folder& folder);

/// Opens, or fails the test with the reason.
[[nodiscard]] std::unique_ptr<FileLedger> must_open(const LedgerOptions& options);
[[nodiscard]] Grant must_grant(FileLedger& ledger, std::uint64_t highest_named);
/// Record, decide, output.
[[nodiscard]] Result<void> append(FileLedger& ledger, SegmentNumber segment, const RoundRecord& record);
void must_append(FileLedger& ledger, SegmentNumber segment, const RoundRecord& record);
/// Opens a ledger with a callback, syncs up to `round` and waits until it is durable.
void must_sync(FileLedger& ledger, SegmentNumber segment, std::uint64_t round);
void must_checkpoint(FileLedger& ledger, std::uint64_t round);

/// Runs `work` in a process of its own; returns its exit code, or -signal. SIGALRM ends the process if it takes longer
/// than the timeout of tests, and it does not outlive this one.
int in_process(const std::function<int()>& work);
[[nodiscard]] int start_process(const std::function<int()>& work);
int wait_process(int pid);
/// In such a process: it does not hang, so its time begins anew.
void renew_deadline();

/// 40 bytes of a boot that is not ours.
[[nodiscard]] BootId boot(char name);

}  // namespace anel::test
