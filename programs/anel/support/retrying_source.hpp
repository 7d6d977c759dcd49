// The one place that decides whether a command tries again after an error of its source. It reports such an error as a
// timeout, after which callers repeat their call anyway.
#pragma once

#include <functional>
#include <memory>

#include "common/base/instant.hpp"
#include "common/reading/source.hpp"

namespace anel::command {

/// Retries for a few seconds if the folder is on a share whose cache may be stale, and without end during an outage that
/// the command has chosen to await.
class RetryingSource final : public MessageSource {
public:
    using Warn = std::function<void(const std::string&)>;

    explicit RetryingSource(std::unique_ptr<MessageSource> source) : source_{std::move(source)} {}

    /// Waits for feeds that do not respond, and for a ring that has not started yet.
    /// @param warn  is called once per outage
    void await_outages(Warn warn) { warn_ = std::move(warn); }
    void report_outages() { warn_ = nullptr; }
    /// Whether the ledger did not exist yet when it was first needed.
    [[nodiscard]] bool has_awaited_ledger() const { return has_awaited_ledger_; }

    /// Applies the same rules to the result of a call that bypasses MessageSource.
    template <class Answer>
    ReadResult<std::optional<Answer>> screen(ReadResult<std::optional<Answer>> answer, std::chrono::milliseconds wait) {
        if (answer && *answer) note_success();
        if (!answer && pause_to_retry(answer.error(), wait)) return std::nullopt;
        return answer;
    }

    ReadResult<std::optional<Bounds>> find(const Search& search, std::chrono::milliseconds wait) override {
        return screen(source_->find(search, wait), wait);
    }
    ReadResult<std::optional<ReadBatch>> read(const Cursor& cursor, std::size_t bytes,
                                              std::chrono::milliseconds wait) override {
        return screen(source_->read(cursor, bytes, wait), wait);
    }
    /// A commit that does not wait runs beside the reads, and its caller reports the errors.
    ReadResult<std::optional<CommittedCursor>> commit_cursor(const CommitCursor& request,
                                                             std::chrono::milliseconds wait) override {
        auto answer = source_->commit_cursor(request, wait);
        return wait.count() == 0 ? answer : screen(std::move(answer), wait);
    }

private:
    void note_success();
    /// Returns false if the error is to be reported.
    [[nodiscard]] bool pause_to_retry(const ReadError& error, std::chrono::milliseconds wait);

    std::unique_ptr<MessageSource> source_;
    Warn warn_;  ///< empty unless outages are awaited
    std::optional<Instant> stale_since_;
    bool has_warned_ = false;
    bool has_answered_ = false;
    bool has_awaited_ledger_ = false;
};

}  // namespace anel::command
