#include "programs/anel/read/forwarder.hpp"

#include <algorithm>
#include <format>

#include "common/os/clock.hpp"
#include "programs/anel/read/stopping.hpp"
#include "programs/shared/cli/shell_command.hpp"

namespace anel::command {
namespace {

using std::chrono::milliseconds;

/// The delay before `anel watch` runs a failed command again.
constexpr milliseconds backoff_min{100};
constexpr milliseconds backoff_max{30'000};

}  // namespace

ReadResult<void> Forwarder::add(const Match& match) {
    const Cursor after = match.cursor();
    if (std::ranges::count(options_.skipped, Cursor{{}, after.sequence, after.hash}) > 0) {
        warn_(std::format("skipping sequence {} because of --skip", after.sequence.value));
        return {};
    }
    row_.clear();
    ANEL_TRY(format_.append(row_, match));
    if (batches_.empty() || !has_capacity(batches_.back(), row_.size())) batches_.push_back({steady_now()});
    batches_.back().text.append(row_);
    batches_.back().rows.push_back({after, row_.size()});
    return {};
}

milliseconds Forwarder::max_wait() const {
    if (batches_.empty()) return milliseconds::max();
    const auto& batch = batches_.front();
    if (batches_.size() > 1 || !has_capacity(batch, 1)) return {};
    const auto left = batch.begun + milliseconds{options_.delay_ms} - steady_now();
    return std::max(milliseconds{0}, std::chrono::ceil<milliseconds>(left));
}

ReadResult<void> Forwarder::flush(const Cursor& examined, Flush what) {
    while (!batches_.empty()) {
        if (what == Flush::what_is_due && max_wait() > milliseconds{0}) return {};
        if (must_stop()) return stopped();
        ANEL_TRY(deliver());
        const Cursor delivered = batches_.front().rows.back().after;
        batches_.pop_front();
        // The next command may be slow, or keep failing for hours.
        ANEL_TRY(position_.save_now(delivered));
    }
    return position_.advance(examined);
}

ReadResult<void> Forwarder::deliver() {
    for (auto backoff = backoff_min;;) {
        const auto why = run_command();
        if (why.empty()) return {};
        if (must_stop()) return read_failure(ReadFault::unreadable, why);
        if (!options_.retries) return read_failure(ReadFault::unreadable, why + ". " + advice());
        if (narrow()) {
            warn_(why + "; retrying the batch in two halves");
            sleep_for(backoff_min);
        } else {
            const bool is_isolated = batches_.front().failures >= failures_to_narrow;
            warn_(std::format("{}; retrying in {} ms{}", why, backoff.count(), is_isolated ? ". " + advice() : ""));
            sleep_for(std::exchange(backoff, std::min(2 * backoff, backoff_max)));
        }
        if (must_stop()) return read_failure(ReadFault::unreadable, why);
    }
}

std::string Forwarder::run_command() {
    auto& batch = batches_.front();
    const Sequence first = batch.rows.front().after.sequence;
    const Sequence last = batch.rows.back().after.sequence;
    const auto variables = std::format("export ANEL_BATCH_FIRST={} ANEL_BATCH_LAST={} ANEL_BATCH_COUNT={}; ",
                                       first.value, last.value, batch.rows.size());
    const auto done = run_shell_command(variables + options_.command, batch.text);
    if (done) return {};
    ++batch.failures;
    return std::format("{} not delivered: {}", sequences_text(first, last), done.error().message());
}

bool Forwarder::narrow() {
    auto& batch = batches_.front();
    if (batch.failures < failures_to_narrow || batch.rows.size() == 1) return false;
    const auto middle = batch.rows.begin() + std::ssize(batch.rows) / 2;
    Batch half{batch.begun, batch.failures, {batch.rows.begin(), middle}};
    for (const auto& row : half.rows) half.text.append(batch.text, half.text.size(), row.bytes);
    batch.rows.erase(batch.rows.begin(), middle);
    batch.text.erase(0, half.text.size());
    batches_.push_front(std::move(half));
    return true;
}

std::string Forwarder::advice() const {
    const auto& rows = batches_.front().rows;
    if (rows.size() > 1)
        return "To retry automatically and isolate any message that keeps failing, use anel watch --until-end";
    return "If the receiver is up and refuses only this message, add --skip " +
           message_key(rows.front().after.sequence, rows.front().after.hash);
}

}  // namespace anel::command
