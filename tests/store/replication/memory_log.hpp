// An in-memory replicated log that several nodes share. An append can be lost, lose its ack, or be delivered again
// later. It can also stall while waiting for a quorum, which makes the server reject other appends, and may still be
// lost after that.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <mutex>
#include <random>
#include <thread>
#include <vector>

#include "store/replication/log/log_entry.hpp"
#include "store/replication/log/replicated_log.hpp"

namespace anel::testing {

class MemoryServer {
public:
    explicit MemoryServer(std::uint64_t seed) : random_{seed} {}

    std::vector<Blob> entries;
    std::uint64_t first = 1;       ///< earlier entries have been trimmed
    double faults = 0;             ///< the probability of each kind of fault on an append
    std::uint64_t barrier_at = 0;  ///< another node wins the race for this position
    std::uint64_t unreadable = 0;  ///< a direct read of this position fails
    std::uint64_t misplaced = 0;   ///< the entry at this position should have been rejected
    std::atomic<std::size_t> entry_bytes_max = 1 << 20;
    std::atomic<std::uint64_t> starts = 1;  ///< counts server starts; each one drops all connections
    /// Stalls the next append without an ack, and rejects the following `refusals` appends. The stalled entry is then
    /// either stored or lost.
    struct Hold {
        int refusals = 0;
        bool vanishes = false;
        std::optional<Blob> entry{};
    };
    std::optional<Hold> holds_next;
    std::mutex mutex;

    [[nodiscard]] bool append(const Blob& entry, std::uint64_t position) {
        const std::lock_guard lock{mutex};
        if (entry.size() > entry_bytes_max) return false;
        if (!holds_next && fault_occurs() && fault_occurs())
            holds_next = Hold{.refusals = 2, .vanishes = random_() % 2 == 0};
        if (holds_next && !holds_next->entry) {
            if (entries.size() == position) holds_next->entry = entry;
            return false;
        }
        if (holds_next && holds_next->refusals-- > 0) return false;
        end_hold();
        // A delayed append is rejected like any other if the log has grown in the meantime.
        if (const auto late = std::exchange(late_, std::nullopt)) take(late->entry, late->position);
        if (fault_occurs()) late_ = Late{entry, position};
        if (fault_occurs()) return false;
        if (entries.size() + 1 == barrier_at || fault_occurs()) entries.push_back(barrier());
        const bool answered = !fault_occurs();
        return take(entry, position) && answered;
    }
    [[nodiscard]] std::optional<std::uint64_t> append(const Blob& entry) {
        const std::lock_guard lock{mutex};
        if (fault_occurs()) return std::nullopt;
        end_hold();
        entries.push_back(entry);
        return fault_occurs() ? std::nullopt : std::optional{entries.size()};
    }
    /// Returns the reference to the last entry, which the next entry must contain to continue the hash chain.
    [[nodiscard]] LogLink last() {
        const std::lock_guard lock{mutex};
        return link_to(entries.size(), entries.back());
    }

private:
    struct Late {
        Blob entry;
        std::uint64_t position;
    };
    /// Returns an entry that appears to come from another node.
    [[nodiscard]] static Blob barrier() { return encode(LogEntry{}); }
    [[nodiscard]] bool fault_occurs() { return static_cast<double>(random_() % 1000) < faults * 1000; }
    void end_hold() {
        const auto hold = std::exchange(holds_next, std::nullopt);
        if (hold && hold->entry && !hold->vanishes) entries.push_back(*hold->entry);
    }
    bool take(const Blob& entry, std::uint64_t position) {
        if (entries.size() != position) return false;
        entries.push_back(entry);
        return true;
    }
    std::mt19937_64 random_;
    std::optional<Late> late_;
};

/// One node's connection to the server.
class MemoryLog final : public ReplicatedLog {
public:
    explicit MemoryLog(MemoryServer& server) : server_{server} {}
    [[nodiscard]] std::size_t entry_bytes_max() const override { return server_.entry_bytes_max; }
    [[nodiscard]] std::uint64_t connections() const override { return server_.starts; }
    void begin_append(const Blob& entry, std::uint64_t position) override {
        if (before_append) before_append();
        answers_.push_back(server_.append(entry, position));
    }
    [[nodiscard]] std::size_t finish_appends() override {
        if (const auto act = std::exchange(before_answer, {})) act();
        else delivery_paused = false;
        const auto answers = std::exchange(answers_, {});
        return static_cast<std::size_t>(std::find(answers.begin(), answers.end(), false) - answers.begin());
    }
    [[nodiscard]] std::optional<std::uint64_t> append(const Blob& entry) override {
        const auto position = server_.append(entry);
        if (const auto act = std::exchange(before_answer, {})) act();
        return position;
    }
    [[nodiscard]] std::optional<Range> range() override {
        const std::lock_guard lock{server_.mutex};
        return Range{server_.first, server_.entries.size()};
    }
    [[nodiscard]] std::optional<Entry> read(std::uint64_t position) override {
        const std::lock_guard lock{server_.mutex};
        if (position < server_.first || position > server_.entries.size() || position == server_.unreadable)
            return std::nullopt;
        return Entry{position, server_.entries.at(position - 1), position == server_.misplaced};
    }
    void subscribe_from(std::uint64_t position) override {
        const std::lock_guard lock{server_.mutex};
        next_ = position;
    }
    [[nodiscard]] std::optional<Entry> next(std::chrono::milliseconds at_most) override {
        const auto until = std::chrono::steady_clock::now() + at_most;
        do {
            std::unique_lock lock{server_.mutex};
            if (!delivery_paused && next_ <= server_.entries.size()) {
                const Entry entry{next_, server_.entries[next_ - 1], next_ == server_.misplaced};
                ++next_;
                const auto act =
                    entry.position == before_delivery.position ? std::exchange(before_delivery, {}).act : nullptr;
                lock.unlock();
                if (act) act();
                return entry;
            }
            lock.unlock();
            std::this_thread::sleep_for(std::chrono::microseconds{100});
        } while (std::chrono::steady_clock::now() < until);
        return std::nullopt;
    }

    std::function<void()> before_append;
    std::function<void()> before_answer;  ///< called once, after the server replies but before the node sees it
    struct {
        std::uint64_t position = 0;
        std::function<void()> act;
    } before_delivery;  ///< called once, before next() returns it; guarded by the server's mutex
    std::atomic<bool> delivery_paused = false;  ///< next() returns nothing until this node appends

private:
    MemoryServer& server_;
    std::vector<bool> answers_;
    std::uint64_t next_ = 1;
};

}  // namespace anel::testing
