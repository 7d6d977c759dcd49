// Random writers rename, copy, truncate, compress and link log files, while the sender is killed and restarted at
// random. ANEL_WORLDS sets the number of runs, and ANEL_SEED sets the first seed.
#include <format>
#include <functional>
#include <map>
#include <set>

#include "tests/common/seed.hpp"
#include "tests/programs/anel/send/follow/warning_checker.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(model)

namespace {

enum class Rotation { shift, date, new_name, symbolic_link, hard_link, copy_and_truncate };

struct Traits {
    std::string stem = "app";
    enum Filling { letters, control_bytes, any_bytes } filling = letters;
    bool keeps_files_open = false;  ///< also the last one that was rotated, whatever becomes of that
};

/// Its deeds are made of steps, and the sender may run between any two.
class Writer {
public:
    Writer(FollowFixture& world, Dice& dice, WarningChecker& record, Traits traits)
        : world_{world}, dice_{dice}, record_{record}, traits_{std::move(traits)} {
        begin_file();
        append(live_, lines(live_));
    }

    [[nodiscard]] std::vector<std::string> names() const {
        if (rotation_ == Rotation::new_name || rotation_ == Rotation::symbolic_link)
            return {traits_.stem + "_part-*", log_};
        return {log_};
    }
    [[nodiscard]] bool is_in_a_deed() const { return !steps_.empty(); }

    void step() {
        if (steps_.empty()) plan();
        const auto next = std::move(steps_.front());
        steps_.pop_front();
        next();
    }

private:
    struct File {
        std::string name;
        int number = 0;  ///< of its generation
        std::string text{};
        std::string suffix{};  ///< of an archive
        std::vector<std::string> copies{};
        std::shared_ptr<Descriptor> held{};
        int removed_in_run = 0;  ///< of the sender, if that had it open
        [[nodiscard]] std::string path() const { return name + suffix; }
    };

    Generation& generation_of(const File& file) { return record_.generations.at(file.number); }

    void then(const std::string& what, std::function<void()> step) {
        steps_.emplace_back([this, what, deed = std::move(step)] {
            world_.history += std::format("{}: {} ({} lines); ", traits_.stem, what, record_.written.size());
            deed();
        });
    }

    void plan() {
        const auto choice = dice_.roll(12);
        if (choice < 3) rotate();
        else if (choice == 3 && copies_)
            copy(live_.copies.emplace_back(std::format("{}-{}", log_, 20300000 + ++copies_made_)));
        else if (choice == 4 && copies_ && live_.name == log_) replace();
        else if (choice == 5 && !old_.empty() && (old_.back().suffix.empty() || old_.back().held) &&
                 rotation_ != Rotation::copy_and_truncate)
            write_late();
        else write();
    }

    /// Some files are longer than a banner can be.
    std::string lines(File& file) {
        std::string text;
        for (auto count = 1 + dice_.roll(dice_.once_in(4) ? 40 : 4); count > 0; --count)
            text += record_.add_line(file.number, filling()) + "\n";
        return text;
    }
    std::string filling() {
        if (traits_.filling == Traits::letters) return std::string(padding_, 'x');
        std::string bytes(padding_ + 60, '\x01');
        if (traits_.filling == Traits::any_bytes)
            std::ranges::generate(bytes, [&] { return static_cast<char>(dice_.roll(256)); });
        std::erase(bytes, '\n');
        return bytes + ".";  // zeros at the end of a line count as a hole
    }
    void append(File& file, const std::string& text) {
        file.text += text;
        if (file.held) world_.append(*file.held, text);
        else world_.append(file.name, text);
    }
    void write() {
        const auto text = lines(live_);
        const auto cut = dice_.once_in(3) ? dice_.roll(text.size()) : text.size();
        then(std::format("write {} bytes", cut), [=, this] { append(live_, text.substr(0, cut)); });
        if (cut < text.size()) then("write the rest", [=, this] { append(live_, text.substr(cut)); });
    }
    /// A worker that has not noticed the rotation. If its file is removed while the sender is down, nothing tells of these
    /// lines.
    void write_late() {
        then("write to the old file", [this] {
            auto& file = old_.back();
            const auto text = lines(file);
            // If its archive is sent before it, or has these lines first, one of them cannot be told from a new file.
            generation_of(file).may_repeat |= !suffix_.empty() && file.removed_in_run == 0;
            append(file, text);
            if (!file.suffix.empty()) record_.destroy(file.number, text, true);
            for (std::string_view rest = text; !rest.empty();)
                generation_of(file).late_lines.emplace(take_until('\n', rest), file.removed_in_run);
        });
    }

    void write_in_two_steps(const std::string& name, int generation, const std::string& bytes) {
        const auto cut = dice_.roll(bytes.size() + 1);
        then("begin " + name, [=, this] {
            world_.append(name, bytes.substr(0, cut));
            record_.created(name, generation);
            copying_ = world_.hold(name);
        });
        then("end " + name, [=, this] {
            world_.append(name, bytes.substr(cut));
            copying_.reset();
        });
    }
    void copy(const std::string& name) { write_in_two_steps(name, live_.number, live_.text); }
    void remove(const std::string& name) {
        world_.remove(name);
        record_.removed(name);
    }
    void replace() {
        then("replace by a longer copy", [this] {
            // If the sender has read at most a header of a file that is replaced, it cannot know what that had.
            const bool is_read = added_.empty() || std::ranges::count(world_.ledger, added_) > 0;
            generation_of(live_).may_lose |= !is_read || !record_.has_sent_from(live_.number, 9);
            const auto text = lines(live_);
            added_ = text.substr(0, text.find('\n'));
            live_.text += text;
            world_.append(".new", live_.text);
            world_.rename(".new", live_.name);
            record_.removed(live_.name);
            record_.created(live_.name, live_.number);
            if (live_.held) live_.held = world_.hold(live_.name);
        });
    }

    void begin_file() {
        const bool keeps_name =
            rotation_ == Rotation::shift || rotation_ == Rotation::date || rotation_ == Rotation::copy_and_truncate;
        const auto stem = rotation_ == Rotation::hard_link ? log_ + "." : traits_.stem + "_part-";
        const auto number = record_.add_generation(log_);
        live_ = {keeps_name ? log_ : std::format("{}{}", stem, 20260000 + number), number};
        append(live_, header_);
        record_.created(live_.name, number);
        auto& generation = generation_of(live_);
        if (!header_.empty()) generation.lines.emplace_back(header_line);
        const bool is_copied = copies_ || rotation_ == Rotation::copy_and_truncate;
        generation.has_copies = copies_;
        generation.may_repeat = is_copied || !header_.empty();
        generation.may_be_mistaken =
            (keeps_name || rotation_ == Rotation::hard_link) && (is_copied || !suffix_.empty());
        if (traits_.keeps_files_open) live_.held = world_.hold(live_.name);
        if (rotation_ != Rotation::symbolic_link && rotation_ != Rotation::hard_link) return;
        world_.remove(log_);
        record_.linked(live_.name, log_);
        if (rotation_ == Rotation::hard_link) create_hard_link(world_.path(live_.name), world_.path(log_));
        else create_symlink(std::filesystem::path{live_.name}.filename(), world_.path(log_));
    }

    void rotate() {
        const auto dated = std::format("{}.{}", log_, 20260000 + live_.number);
        if (rotation_ == Rotation::copy_and_truncate) {
            copy(dated);
            const auto copied = live_.text;
            if (dice_.once_in(2)) write();
            then("truncate", [=, this] {
                // A truncation shows only in a file that the sender has read from, and that no copy has replaced.
                record_.destroy(live_.number, live_.text.substr(copied.size()),
                                !copies_ && record_.has_sent_from(live_.number));
                old_.push_back({dated, live_.number, copied, "", live_.copies});
                world_.truncate(live_.name);
                record_.truncated(live_.name);
            });
        } else {
            then("leave the file", [=, this] { leave_file(dated); });
        }
        then("begin a file", [this] { begin_file(); });
        then("tidy", [this] { tidy(); });
    }

    void leave_file(const std::string& dated) {
        if (!old_.empty()) old_.back().held.reset();
        old_.push_back(live_);
        const auto move = [&](File& file, const std::string& name) {
            world_.rename(file.path(), name + file.suffix);
            record_.renamed(file.path(), name + file.suffix);
            file.name = name;
        };
        if (rotation_ == Rotation::date) move(old_.back(), dated);
        if (rotation_ != Rotation::shift) return;
        for (std::size_t index = 0; index < old_.size(); ++index)
            move(old_[index], std::format("{}.{}", log_, old_.size() - index));
    }

    void tidy() {
        if (retained_ != 0 && old_.size() > retained_) {
            // A file of which the sender has only the header looks like the next one.
            record_.destroy(old_.front().number, old_.front().text, header_.empty());
            // If the archive of a later file passes for this one, the sender misses that later file instead.
            if (generation_of(old_.front()).may_be_mistaken && !record_.has_sent_from(old_.front().number)) {
                for (const auto& later : old_) generation_of(later).may_lose = true;
            }
            for (const auto& name : old_.front().copies) remove(name);
            remove(old_.front().path());
            old_.pop_front();
        }
        if (suffix_.empty() || old_.size() <= compress_delay_) return;
        auto& file = old_[old_.size() - 1 - compress_delay_];
        write_in_two_steps(file.name + suffix_, file.number,
                           suffix_ == ".gz" ? gzip_of(file.text) : zstd_of(file.text));
        then("remove the plain file", [&] {
            remove(file.name);
            file.suffix = suffix_;
            if (world_.is_running() && !copies_ && record_.has_sent_from(file.number))
                file.removed_in_run = world_.starts;
            // It may be open when the sender ends.
            generation_of(file).may_lose |= file.held != nullptr;
        });
    }

    FollowFixture& world_;
    Dice& dice_;
    WarningChecker& record_;
    const Traits traits_;
    const std::string log_ = traits_.stem + ".log";
    const Rotation rotation_ = static_cast<Rotation>(dice_.roll(6));
    const bool copies_ = dice_.once_in(3);
    const std::string header_ = dice_.once_in(4) ? std::string{header_line} + "\n" : "";
    const std::string suffix_ = std::array{"", "", ".gz", ".zst"}[dice_.roll(4)];
    const std::size_t compress_delay_ = dice_.roll(2);
    const std::size_t retained_ = dice_.once_in(3) ? 1 + dice_.roll(3) : 0;
    const std::size_t padding_ = dice_.once_in(2) ? 0 : 1500;
    File live_;
    std::deque<File> old_;
    std::shared_ptr<Descriptor> copying_;
    std::string added_;  ///< the first new line of the last longer copy
    int copies_made_ = 0;
    std::deque<std::function<void()>> steps_;
};

/// Jobs with a file for each run, which is never rotated.
class Jobs {
public:
    Jobs(FollowFixture& world, Dice& dice, WarningChecker& record) : world_{world}, dice_{dice}, record_{record} {
        for (auto count = dice.roll(9); count > 0; --count) begin_job();
    }

    void step() {
        const auto choice = dice_.roll(3);
        if (choice == 0) begin_job();
        else if (choice == 1 && !running_.empty()) end_job();
        else if (says_the_same_) run_the_same();
    }

    static constexpr std::string_view same_line = "nothing to do";
    std::size_t same_lines = 0;

private:
    static std::string name_of(int job) { return std::format("job-{}.log", job); }
    std::string write(int job) {
        const auto text = record_.add_line(job, "of a job") + "\n";
        world_.append(name_of(job), text);
        return text;
    }
    void begin_job() {
        const auto job = record_.add_generation("job");
        running_.emplace_back(job, write(job));
        record_.created(name_of(job), job);
        world_.history += std::format("begin {}; ", name_of(job));
    }
    /// As with `docker run --rm`.
    void end_job() {
        const auto [job, text] = running_.front();
        running_.pop_front();
        world_.history += std::format("end {}; ", name_of(job));
        record_.destroy(job, text + write(job), record_.has_sent_from(job));
        world_.remove(name_of(job));
        record_.removed(name_of(job));
    }
    void run_the_same() {
        const auto run = record_.add_generation("cron");
        const auto name = std::format("cron-{}.log", 20260000 + run);
        world_.history += name + "; ";
        for (int line = 0; line < 12; ++line, ++same_lines) world_.append(name, std::string{same_line} + "\n");
        record_.created(name, run);
        record_.generations.at(run).may_repeat = true;
    }

    FollowFixture& world_;
    Dice& dice_;
    WarningChecker& record_;
    const bool says_the_same_ = dice_.once_in(4);
    std::deque<std::pair<int, std::string>> running_;
};

void run_sender(FollowFixture& world, Dice& dice) {
    const auto choice = dice.roll(16);
    const auto did = [&](const char* what) { world.history += std::format("[{}] ", what); };
    if (!world.is_running()) {
        if (choice < 3) world.start(), did("start");
    } else if (choice == 0) {
        world.kill(dice.roll(8)), did("kill");
    } else if (choice < 4) {
        world.ack(dice.roll(50)), did("ack");
    } else if (choice == 4) {
        world.keep_up(), did("keep up");
    } else if (choice < 7) {
        world.pass_time(std::chrono::milliseconds{dice.roll(1500)}), did("wait");
    } else if (choice < 10) {
        did("run"), world.run({});
    } else {
        did("step"), world.step();
    }
}

/// Only a copy that is sent whole, or whose original is gone, can end inside a line.
bool is_reported_fragment(const WarningChecker& record, const std::string& message) {
    const auto has_it = [&](const std::string& line) { return line.starts_with(message) || line.ends_with(message); };
    return std::ranges::any_of(record.generations | std::views::values, [&](const Generation& generation) {
        return generation.repeat_warnings > 0 && std::ranges::any_of(generation.cut_lines, has_it);
    });
}

void judge(const FollowFixture& world, const WarningChecker& record) {
    for (const auto& warning : record.false_alarms) BOOST_FAIL("false alarm: " << warning);
    std::map<std::string, std::size_t> arrivals;
    std::map<int, int> last_of_generation;
    for (const auto& message : world.ledger) {
        if (message == Jobs::same_line || message == header_line) continue;
        if (!record.written.contains(message)) {
            BOOST_REQUIRE_MESSAGE(is_reported_fragment(record, message), "never written: " << message.substr(0, 20));
            continue;
        }
        const auto [generation, number] = record.written.at(message);
        const auto repeats = arrivals[message]++;
        BOOST_REQUIRE_MESSAGE(repeats <= record.generations.at(generation).repeat_warnings,
                              "doubled: " << message.substr(0, 20));
        if (repeats == 0 && std::exchange(last_of_generation[generation], number) > number)
            BOOST_FAIL("out of order: " << message.substr(0, 20));
    }
    for (const auto& [line, position] : record.written) {
        if (arrivals.contains(line)) continue;
        const auto& generation = record.generations.at(position.first);
        BOOST_REQUIRE_MESSAGE(generation.destroyed.contains(line), "not sent: " << line.substr(0, 20));
        if (generation.late_lines.contains(line) && generation.late_lines.at(line) != world.starts) continue;
        BOOST_REQUIRE_MESSAGE(!generation.unreported.contains(line), "lost in silence: " << line.substr(0, 20));
    }
}

void end_world(FollowFixture& world, const WarningChecker& record, std::uint64_t seed, std::size_t same_lines = 0) {
    if (!world.is_running()) world.start();
    const auto left = world.stop();
    BOOST_TEST_CONTEXT("ANEL_SEED=" << seed << " ANEL_WORLDS=1: " << world.history) {
        BOOST_TEST(left == "");
        BOOST_TEST(static_cast<std::size_t>(std::ranges::count(world.ledger, Jobs::same_line)) == same_lines);
        judge(world, record);
    }
}

void run_one_log(std::uint64_t seed) {
    Dice dice{seed};
    FollowFixture world;
    WarningChecker record{world};
    Writer writer{world, dice, record, {}};
    world.start(writer.names());
    world.run({});
    const auto eagerness = 1 + dice.roll(4);
    for (auto steps = 5 + dice.roll(60); steps > 0 || writer.is_in_a_deed(); steps -= steps > 0 ? 1 : 0) {
        writer.step();
        for (auto turns = dice.roll(eagerness + 1); turns > 0; --turns) run_sender(world, dice);
    }
    end_world(world, record, seed);
}

void run_many_logs(std::uint64_t seed) {
    Dice dice{seed};
    FollowFixture world;
    WarningChecker record{world};
    std::deque<Writer> writers;
    std::vector<std::string> names{"job-*.log", "cron-*.log"};
    for (const auto* stem : {"app", "web", "c1/app"}) {
        const auto filling = static_cast<Traits::Filling>(dice.roll(3));
        const auto own = writers.emplace_back(world, dice, record, Traits{stem, filling, dice.once_in(2)}).names();
        names.insert(names.end(), own.begin(), own.end());
        if (dice.once_in(2)) break;
    }
    Jobs jobs{world, dice, record};
    world.start(dice.once_in(2) ? names : std::vector<std::string>{"*", "*/*"});
    world.run({});
    const auto eagerness = 1 + dice.roll(4);
    const auto has_jobs = dice.once_in(3);
    for (auto steps = 5 + dice.roll(60); steps > 0; --steps) {
        if (has_jobs && dice.once_in(4)) jobs.step();
        else writers[dice.roll(writers.size())].step();
        for (auto turns = dice.roll(eagerness + 1); turns > 0; --turns) run_sender(world, dice);
    }
    for (auto& writer : writers) {
        while (writer.is_in_a_deed()) writer.step();
    }
    end_world(world, record, seed, jobs.same_lines);
}

std::uint64_t worlds() {
    const char* given = std::getenv("ANEL_WORLDS");
    return given != nullptr ? std::stoull(given) : 150;
}

}  // namespace

BOOST_AUTO_TEST_CASE(each_line_arrives_once_and_in_order_or_its_loss_is_reported) {
    for (std::uint64_t world = 0; world < worlds(); ++world) run_one_log(seed() + world);
}

BOOST_AUTO_TEST_CASE(no_line_is_lost_silently_when_many_logs_change_at_random) {
    for (std::uint64_t world = 0; world < worlds(); ++world) run_many_logs(seed() + world);
}

BOOST_AUTO_TEST_CASE(regression_seeds_raise_no_false_alarm) {
    for (const auto known : {20690U, 530479U, 971516406U, 1732887008U}) run_one_log(known);
    run_many_logs(971513559);
}

BOOST_AUTO_TEST_CASE(regression_seeds_produce_the_correct_warnings) {
    for (const auto known : {745U, 1253U, 971517686U, 1918091163U}) run_one_log(known);
    for (const auto known : {27U, 2717U, 2957U, 3195U, 3392U, 971517317U}) run_many_logs(known);
}

BOOST_AUTO_TEST_SUITE_END()
