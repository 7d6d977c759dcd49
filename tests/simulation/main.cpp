// The `simulate` command runs one simulation per seed, and prints each failure with a command that reproduces it.
#include <malloc.h>

#include <atomic>
#include <format>
#include <optional>
#include <print>
#include <sstream>
#include <thread>

#include "common/base/print_error.hpp"
#include "common/os/log.hpp"
#include "common/text/concat.hpp"
#include "programs/shared/cli/arguments.hpp"
#include "tests/simulation/simulation.hpp"
#include "tests/simulation/stories.hpp"
#include "tests/simulation/workers.hpp"

namespace {

using namespace anel::simulation;

struct Options {
    std::uint64_t seeds = 10'000;
    std::uint64_t seconds = 0;
    std::uint64_t from = 1;
    std::optional<std::uint64_t> seed;
    std::string nodes = "1..7";
    std::string faults = "all";
    std::uint64_t jobs = std::thread::hardware_concurrency();
    std::uint64_t months = 0;
    std::string with;
    std::string needs;
    std::string story;
    std::string calls;
    bool kinds = false;
    bool every_kind = false;
    bool verbose = false;
    bool trace = false;
    bool twice = false;

    [[nodiscard]] PlanRange range() const;
};

PlanRange Options::range() const {
    PlanRange range;
    const auto level = fault_level_named(faults);
    if (!level) throw std::invalid_argument{"--faults must be none, slow, slow_disk, narrow, links, crash or all"};
    range.level = *level;
    const auto dots = nodes.find("..");
    range.nodes_min = std::stoul(nodes.substr(0, dots));
    range.nodes_max = dots == std::string::npos ? range.nodes_min : std::stoul(nodes.substr(dots + 2));
    if (range.nodes_min < 1 || range.nodes_max < range.nodes_min || range.nodes_max > anel::limits::nodes_max) {
        throw std::invalid_argument{"--nodes must be A..B, from 1 to 64"};
    }
    return range;
}

/// The results of all seeds.
class Report {
public:
    explicit Report(const Options& options) : options_{options} {}

    /// In a worker.
    void add(const Verdict& verdict) {
        ++counts_["worlds"];
        for (const auto& [name, count] : verdict.counts) counts_[name] += count;
        for (std::size_t kind = 0; kind < fault_kinds; ++kind) struck_[kind] += verdict.struck[kind];
        if (options_.verbose || !verdict.ok()) {
            std::print("seed {}: {} after {} ms, {}\n", verdict.seed, verdict.ok() ? "kept" : "BROKEN",
                       verdict.ended.count() / 1000, describe(plan_of(verdict.seed, options_.range())));
        }
        if (!verdict.ok()) fail(verdict.seed, verdict.broken);
        std::fflush(stdout);
    }
    [[nodiscard]] std::string for_parent() const {
        auto text = std::format("{} {}\n", failed_, anel::join(struck_, " "));
        for (const auto& [name, count] : counts_) text += std::format("{} {}\n", count, name);
        return text;
    }

    /// In the parent.
    void add(const WorkerResult& worker) {
        if (worker.exit_code != 0) {
            fail(worker.seed, std::format("a worker ended with code {}, and its counts are lost", worker.exit_code));
        }
        std::istringstream text{worker.text};
        std::uint64_t number = 0;
        if (text >> number) failed_ += number;
        for (auto& count : struck_) count += text >> number ? number : 0;
        for (std::string name; text >> number >> std::ws && std::getline(text, name);) counts_[name] += number;
    }
    [[nodiscard]] int finish() {
        const auto seeds = counts_["worlds"];
        std::print("{} seeds, {} broken;", seeds, failed_);
        for (const auto& [name, count] : counts_) std::print(" {}: {},", name, count);
        std::print("\nfaults:");
        for (std::size_t kind = 0; kind < fault_kinds; ++kind) {
            std::print(" {}: {},", name_of(Fault{kind}), struck_[kind]);
        }
        std::print("\n");
        return failed_ == 0 && was_active(seeds) && !is_told_to_stop() ? 0 : 1;
    }

private:
    void fail(std::uint64_t seed, const std::string& why) {
        ++failed_;
        std::print("  {}\n  replay: simulate --seed {} --nodes {} --faults {} --trace\n", why, seed, options_.nodes,
                   options_.faults);
    }

    /// A simulator in which nothing happens proves nothing.
    [[nodiscard]] bool was_active(std::uint64_t seeds) const {
        const auto at_least = [&](const char* name, std::uint64_t wanted) {
            const auto found = counts_.find(name);
            const auto count = found == counts_.end() ? 0 : found->second;
            if (count < wanted)
                std::print("too little happened: {} is {}, at least {} is wanted\n", name, count, wanted);
            return count >= wanted;
        };
        bool active = at_least("worlds", 1) && at_least("acked messages", seeds * 5) && at_least("rounds", seeds * 3) &&
                      at_least("grants", seeds);
        for (std::size_t kind = 0; kind < fault_kinds; ++kind) {
            const bool is_needed = options_.every_kind || name_of(Fault{kind}) == options_.needs;
            if (!is_needed || struck_[kind] > 0) continue;
            std::print("too little happened: no fault of the kind '{}'\n", name_of(Fault{kind}));
            active = false;
        }
        return active;
    }

    const Options& options_;
    Counts counts_;
    FaultCounts struck_{};
    std::uint64_t failed_ = 0;
};

Verdict run_one(std::uint64_t seed, const PlanRange& range, const Options& options) {
    note_seed(seed);
    auto verdict = run_seed(seed, range);
    if (options.twice && verdict.ok()) {
        const auto again = run_seed(seed, range);
        if (again.hash != verdict.hash) verdict.broken = "the same seed gave another history";
    }
    return verdict;
}

int run_many(const Options& options) {
    constexpr std::uint64_t broken_max = 20;  // more would say nothing new
    struct Tally {
        std::atomic<std::uint64_t> taken;
        std::atomic<std::uint64_t> broken;
    };
    auto& tally = shared_by_workers<Tally>();
    const auto range = options.range();
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{options.seconds};
    Report report{options};
    const auto workers = run_workers(std::max(1U, static_cast<unsigned>(options.jobs)), [&](std::string& text) {
        while (tally.broken < broken_max && !is_told_to_stop()) {
            const auto index = tally.taken++;
            if (options.seconds > 0 ? std::chrono::steady_clock::now() >= until : index >= options.seeds) break;
            if (describe(plan_of(options.from + index, range)).find(options.with) == std::string::npos) continue;
            const auto verdict = run_one(options.from + index, range, options);
            if (!verdict.ok()) ++tally.broken;
            report.add(verdict);
        }
        text = report.for_parent();
        return 0;
    });
    for (const auto& worker : workers) report.add(worker);
    return report.finish();
}

void print_line(const std::string& line) {
    std::fwrite(line.data(), 1, line.size(), stdout);
    std::fputc('\n', stdout);
    std::fflush(stdout);
}

int run_single(const Options& options) {
    const auto range = options.range();
    std::print("seed {}: {}\n", *options.seed, describe(plan_of(*options.seed, range)));
    std::function<void(const std::string&)> sink;
    if (options.trace || !options.calls.empty()) sink = print_line;
    const bool is_number = options.calls.find_first_not_of("0123456789") == std::string::npos;
    const auto verdict = run_seed(*options.seed, range, sink, (is_number ? "node " : "") + options.calls);
    std::print("{}, hash {:016x}\n", verdict.ok() ? "every promise was kept" : "BROKEN: " + verdict.broken,
               verdict.hash);
    for (const auto& [name, count] : verdict.counts) std::print("  {}: {}\n", name, count);
    for (std::size_t kind = 0; kind < fault_kinds; ++kind) {
        if (verdict.struck[kind] > 0) std::print("  fault '{}': {}\n", name_of(Fault{kind}), verdict.struck[kind]);
    }
    return verdict.ok() ? 0 : 1;
}

bool is_kind(std::string_view name) {
    for (std::size_t kind = 0; kind < fault_kinds; ++kind) {
        if (name_of(Fault{kind}) == name) return true;
    }
    return false;
}

/// A line for each kind of fault.
int print_kinds() {
    for (std::size_t kind = 0; kind < fault_kinds; ++kind) std::print("{}\n", name_of(Fault{kind}));
    return 0;
}

int run_long_epoch(const Options& options) {
    const auto verdict = run_months(options.seed.value_or(1), options.months);
    std::print("{}\n", verdict.ok() ? "everything stayed bounded" : "BROKEN: " + verdict.broken);
    for (const auto& [name, count] : verdict.counts) std::print("  {}: {}\n", name, count);
    return verdict.ok() ? 0 : 1;
}

int tell_story(const Options& options) {
    const auto verdict = run_story(options.story, options.seed, print_line);
    if (verdict.ok()) return 0;
    anel::print_error("simulate: {}; the stories are: {}\n", verdict.broken, anel::join(story_names(), ", "));
    return 1;
}

int refuse(const std::string& why) {
    anel::print_error("simulate: {}\n", why);
    return 2;
}

}  // namespace

int main(int argc, char** argv) {
    // Worlds come and go; what one gave back the next one takes, without asking the kernel.
    mallopt(M_TRIM_THRESHOLD, 1 << 30);
    mallopt(M_MMAP_THRESHOLD, 1 << 30);
    Options options;
    const std::vector<anel::Option> table{
        {"--seeds", &options.seeds, "how many seeds"},
        {"--seconds", &options.seconds, "one seed after the other for so long, instead of --seeds"},
        {"--from", &options.from, "the first seed"},
        {"--seed", &options.seed, "this seed alone"},
        {"--nodes", &options.nodes, "A..B nodes"},
        {"--faults", &options.faults, "none, slow, slow_disk, narrow, links, crash or all"},
        {"--with", &options.with, "only the seeds whose line of --verbose has this word: named_reader"},
        {"--jobs", &options.jobs, "processes"},
        {"--months", &options.months, "one epoch of so many rounds: is all that is kept bounded?"},
        {"--story", &options.story, "the trace of one thing that happens at an exact moment"},
        {"--kinds", &options.kinds, "names every kind of fault"},
        {"--every-kind", &options.every_kind, "each kind must happen; that takes a thousand seeds"},
        {"--needs", &options.needs, "this kind of fault must happen"},
        {"--verbose", &options.verbose, "a line for each seed"},
        {"--trace", &options.trace, "with --seed: every input and action"},
        {"--calls", &options.calls,
         "as --trace, with the calls on files of this node: 2; or of 'reader 0', backup, all"},
        {"--twice", &options.twice, "each seed twice, with the same history"},
    };
    const auto request = anel::parse_arguments(table, std::vector<std::string>{argv + 1, argv + argc});
    if (!request) return refuse(request.error().message());
    if (*request == anel::Request::help) {
        std::print("Simulates whole rings with faults, each from one seed.\n{}", anel::options_help("simulate", table));
        return 0;
    }
    anel::silence_log();
    try {
        if (options.kinds) return print_kinds();
        static_cast<void>(options.range());
        if (!options.needs.empty() && !is_kind(options.needs))
            return refuse("--needs must be one of the kinds that --kinds lists");
        const auto alone = !options.story.empty() ? tell_story
                           : options.months > 0   ? run_long_epoch
                           : options.seed         ? run_single
                                                  : nullptr;
        if (alone == nullptr) return run_many(options);
        return run_workers(1, [&](std::string&) { return alone(options); }).front().exit_code;
    } catch (const std::invalid_argument& error) {
        return refuse(error.what());
    }
}
