#include "tests/simulation/system/servers.hpp"

#include <format>

namespace anel::simulation {

using namespace std::chrono_literals;

class Servers::Line final : public ReplicatedLog {
public:
    explicit Line(Servers& servers) : servers_{servers}, world_{servers.world_}, kernel_{servers.kernel_} {}

    [[nodiscard]] std::size_t entry_bytes_max() const override { return world_.plan.entry_bytes_max; }
    [[nodiscard]] std::uint64_t connections() const override { return servers_.restarts_; }
    void begin_append(const Blob& entry, std::uint64_t position) override { begun_.push_back({position, entry}); }

    [[nodiscard]] std::size_t finish_appends() override {
        std::size_t there = 0;
        bool has_gap = false;
        for (const auto& one : std::exchange(begun_, {})) {
            has_gap = !send(one.bytes, one.position) || has_gap;
            if (!has_gap) ++there;
        }
        return is_answered() ? there : 0;
    }
    [[nodiscard]] std::optional<std::uint64_t> append(const Blob& entry) override {
        const bool is_taken = send(entry, std::nullopt);
        const std::uint64_t position = servers_.entries.size();
        return is_answered() && is_taken ? std::optional{position} : std::nullopt;
    }

    [[nodiscard]] std::optional<Range> range() override {
        if (!reaches()) return std::nullopt;
        const Range seen{1, servers_.entries.size()};
        return is_answered() ? std::optional{seen} : std::nullopt;
    }
    [[nodiscard]] std::optional<LedgerId> ledger() override { return servers_.start->id; }
    [[nodiscard]] std::optional<Entry> read(std::uint64_t position) override {
        if (!reaches() || position == 0 || position > servers_.entries.size()) return std::nullopt;
        const Entry seen{position, servers_.entries[position - 1]};
        return is_answered() ? std::optional{seen} : std::nullopt;
    }

    void subscribe_from(std::uint64_t position) override { next_ = position; }
    [[nodiscard]] std::optional<Entry> next(std::chrono::milliseconds timeout) override {
        const auto until = world_.now() + timeout;
        while (next_ > servers_.entries.size() || world_.now() < servers_.away_until) {
            if (world_.now() >= until) return std::nullopt;
            kernel_.wait_for(&servers_.entries, until);
        }
        const Entry seen{next_, servers_.entries[next_ - 1]};
        ++next_;
        kernel_.sleep(world_.fault(world_.plan.log_loss, Fault::entry_slow) ? time_out() : Duration{20us});
        return seen;
    }

private:
    [[nodiscard]] Duration time_out() { return world_.random.between(5ms, 300ms); }
    void travel() { kernel_.sleep(world_.random.between(50us, 1000us)); }

    /// Whether a request comes to the servers.
    [[nodiscard]] bool reaches() {
        travel();
        if (world_.now() >= servers_.away_until) return true;
        kernel_.sleep(time_out());
        return false;
    }

    [[nodiscard]] bool is_answered() {
        travel();
        if (!world_.fault(world_.plan.log_loss, Fault::answer_lost)) return true;
        kernel_.sleep(time_out());
        return false;
    }

    [[nodiscard]] bool send(const Blob& entry, std::optional<std::uint64_t> after) {
        if (servers_.silence_ == Silence::not_yet && world_.fault(world_.plan.log_silence, Fault::ledger_silent)) {
            servers_.silence_ = Silence::now;
            while (servers_.silence_ == Silence::now) kernel_.wait_for(&servers_.silence_);
        }
        if (!reaches()) return false;
        if (world_.slow_sync > 0us || servers_.syncing_ > 0) return send_slowly(entry, after);
        if (world_.fault(world_.plan.log_loss, Fault::append_late)) {
            world_.events.after(time_out(), [&all = servers_, entry, after, restarts = servers_.restarts_] {
                if (restarts == all.restarts_) all.take(entry, after);
            });
            if (world_.random.chance(0.5)) return false;
        }
        return !world_.fault(world_.plan.log_loss, Fault::append_lost) && servers_.take(entry, after);
    }

    /// As in JetStream, an entry takes its position at once. It is synced for Raft, and then for the stream, one at a time.
    [[nodiscard]] bool send_slowly(const Blob& entry, std::optional<std::uint64_t> after) {
        if (after && *after != servers_.entries.size() + servers_.syncing_) return false;
        ++servers_.syncing_;
        servers_.synced_at_ = std::max(servers_.synced_at_, world_.now() + world_.slow_sync) + world_.slow_sync + 10us;
        const auto takes = servers_.synced_at_ - world_.now();
        world_.events.after(takes, [&all = servers_, entry] {
            --all.syncing_;
            all.take(entry, std::nullopt);
        });
        kernel_.sleep(takes + 1us);
        return true;
    }

    Servers& servers_;
    World& world_;
    Kernel& kernel_;
    std::vector<Entry> begun_;  ///< each with the position that it is to follow
    std::uint64_t next_ = 1;
};

std::unique_ptr<ReplicatedLog> Servers::connect() { return std::make_unique<Line>(*this); }

bool Servers::take(const Blob& entry, std::optional<std::uint64_t> after) {
    if (after && *after != entries.size()) return false;
    entries.push_back(entry);
    world_.tell([&] { return std::format("log: entry {}, kind {}", entries.size(), int{entry.text()[1]}); });
    // The judge may object, and must do so outside of the ledger's code. It is first, before any node hears of this.
    world_.events.after(0us, appended);
    kernel_.wake_all(&entries);
    return true;
}

void Servers::go_back(std::size_t length) {
    entries.resize(length);
    ++restarts_;
}

void Servers::answer_at_last() {
    silence_ = Silence::over;
    kernel_.wake_all(&silence_);
}

}  // namespace anel::simulation
