// Random writers that rename, copy, truncate, compress and link, and a sender that is killed and away at random.
// ANEL_WORLDS says how many worlds there are, and ANEL_SEED with which one they begin.
#include <functional>
#include <map>
#include <set>

#include "tests/unit/common/seed.hpp"
#include "tests/unit/follow/world.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(model)

namespace {

enum class Rotation { shift, date, new_name, symbolic_link, hard_link, copy_and_truncate };

/// What all writers have written, and what the sender cannot be expected to send.
struct Record {
    std::map<std::string, std::pair<int, int>> written;  ///< each line with its file, and its number in that
    std::set<std::string> destroyed;
    std::set<std::string> destroyed_without_trace;
    /// Lines in a removed file that the sender had open, with the run of the sender. A kill may lose them without trace.
    std::map<std::string, int> only_for_run;
    int files = 0;
    bool may_lose = false;
    bool has_files_alike = false;

    [[nodiscard]] bool has_sent_from(const FollowWorld& world, int file, std::size_t lines = 1) const {
        std::set<std::string_view> sent;
        for (const auto& line : world.ledger) {
            if (written.contains(line) && written.at(line).first == file) sent.insert(line);
        }
        return sent.size() >= lines;
    }
};

struct Traits {
    std::string stem = "app";
    enum Filling { letters, control_bytes, any_bytes } filling = letters;
    bool keeps_files_open = false;  ///< also the last one that was rotated, whatever becomes of that
};

/// Its deeds are made of steps, and the sender may run between any two.
class Writer {
public:
    Writer(FollowWorld& world, Dice& dice, Record& record, Traits traits)
        : world_{world}, dice_{dice}, record_{record}, traits_{std::move(traits)} {
        record.may_lose |= retained_ != 0 || rotation_ == Rotation::copy_and_truncate;
        record.has_files_alike |= copies_ || !header_.empty() || rotation_ == Rotation::copy_and_truncate;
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
        int number = 0;
        std::string text{};
        std::string suffix{};  ///< of an archive
        std::vector<std::string> copies{};
        std::shared_ptr<Descriptor> held{};
        int removed_in_run = 0;  ///< of the sender, if that had it open
        [[nodiscard]] std::string path() const { return name + suffix; }
    };

    void then(const std::string& what, std::function<void()> step) {
        steps_.emplace_back([this, what, deed = std::move(step)] {
            world_.history += fmt::format("{}: {} ({} lines); ", traits_.stem, what, record_.written.size());
            deed();
        });
    }

    void plan() {
        const auto choice = dice_.roll(12);
        if (choice < 3) rotate();
        else if (choice == 3 && copies_)
            copy(live_.copies.emplace_back(fmt::format("{}-{}", log_, 20300000 + ++copies_made_)));
        else if (choice == 4 && copies_ && live_.name == log_) replace();
        else if (choice == 5 && !old_.empty() && (old_.back().suffix.empty() || old_.back().held) &&
                 rotation_ != Rotation::copy_and_truncate)
            write_late();
        else write();
    }

    /// Some files are longer than a banner can be.
    std::string lines(File& file) {
        std::string text;
        for (auto count = 1 + dice_.roll(dice_.once_in(4) ? 40 : 4); count > 0; --count) {
            const auto number = static_cast<int>(record_.written.size());
            const auto line = fmt::format("line {} {}", number, filling());
            record_.written[line] = {file.number, number};
            text += line + "\n";
        }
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
        then(fmt::format("write {} bytes", cut), [=, this] { append(live_, text.substr(0, cut)); });
        if (cut < text.size()) then("write the rest", [=, this] { append(live_, text.substr(cut)); });
    }
    /// A worker that has not noticed the rotation. If its file is removed while the sender is down, nothing tells of these
    /// lines.
    void write_late() {
        then("write to the old file", [this] {
            auto& file = old_.back();
            const auto text = lines(file);
            // If its archive is sent before it, or has these lines first, one of them cannot be told from a new file.
            record_.has_files_alike |= !suffix_.empty() && file.removed_in_run == 0;
            append(file, text);
            for (std::string_view rest = text; !rest.empty();) {
                const std::string line{take_until('\n', rest)};
                if (!file.suffix.empty()) record_.destroyed.insert(line);
                if (file.removed_in_run != 0) record_.only_for_run[line] = file.removed_in_run;
                else record_.destroyed_without_trace.insert(line);
            }
        });
    }

    void write_in_two_steps(const std::string& name, const std::string& bytes) {
        const auto cut = dice_.roll(bytes.size() + 1);
        then("begin " + name, [=, this] {
            world_.append(name, bytes.substr(0, cut));
            copying_ = world_.hold(name);
        });
        then("end " + name, [=, this] {
            world_.append(name, bytes.substr(cut));
            copying_.reset();
        });
    }
    void copy(const std::string& name) { write_in_two_steps(name, live_.text); }
    void replace() {
        then("replace by a longer copy", [this] {
            // If the sender has read at most a header of a file that is replaced, it cannot know what that had.
            const bool is_read = added_.empty() || std::ranges::count(world_.ledger, added_) > 0;
            record_.may_lose |= !is_read || !record_.has_sent_from(world_, live_.number, 9);
            const auto text = lines(live_);
            added_ = text.substr(0, text.find('\n'));
            live_.text += text;
            world_.append(".new", live_.text);
            world_.rename(".new", live_.name);
            if (live_.held) live_.held = world_.hold(live_.name);
        });
    }

    void begin_file() {
        const bool keeps_name =
            rotation_ == Rotation::shift || rotation_ == Rotation::date || rotation_ == Rotation::copy_and_truncate;
        const auto stem = rotation_ == Rotation::hard_link ? log_ + "." : traits_.stem + "_part-";
        ++record_.files;
        live_ = {keeps_name ? log_ : fmt::format("{}{}", stem, 20260000 + record_.files), record_.files};
        append(live_, header_);
        if (traits_.keeps_files_open) live_.held = world_.hold(live_.name);
        if (rotation_ != Rotation::symbolic_link && rotation_ != Rotation::hard_link) return;
        world_.remove(log_);
        if (rotation_ == Rotation::hard_link) create_hard_link(world_.path(live_.name), world_.path(log_));
        else create_symlink(std::filesystem::path{live_.name}.filename(), world_.path(log_));
    }

    void rotate() {
        const auto dated = fmt::format("{}.{}", log_, 20260000 + live_.number);
        if (rotation_ == Rotation::copy_and_truncate) {
            copy(dated);
            const auto copied = live_.text;
            if (dice_.once_in(2)) write();
            then("truncate", [=, this] {
                // A truncation shows only in a file that the sender has read from, and that no copy has replaced.
                destroy(live_.text.substr(copied.size()), !copies_ && record_.has_sent_from(world_, live_.number));
                old_.push_back({dated, live_.number, copied, "", live_.copies});
                world_.truncate(live_.name);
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
            file.name = name;
        };
        if (rotation_ == Rotation::date) move(old_.back(), dated);
        if (rotation_ != Rotation::shift) return;
        for (std::size_t index = 0; index < old_.size(); ++index)
            move(old_[index], fmt::format("{}.{}", log_, old_.size() - index));
    }

    void tidy() {
        if (retained_ != 0 && old_.size() > retained_) {
            // Retention goes by age. So if one file is gone unread, the last one that the sender knew is gone, too.
            // A file of which the sender has only the header looks like the next one.
            destroy(old_.front().text, header_.empty());
            for (const auto& name : old_.front().copies) world_.remove(name);
            world_.remove(old_.front().path());
            old_.pop_front();
        }
        if (suffix_.empty() || old_.size() <= compress_delay_) return;
        auto& file = old_[old_.size() - 1 - compress_delay_];
        write_in_two_steps(file.name + suffix_, suffix_ == ".gz" ? gzip_of(file.text) : zstd_of(file.text));
        then("remove the plain file", [&] {
            world_.remove(file.name);
            file.suffix = suffix_;
            if (world_.runs() && !copies_ && record_.has_sent_from(world_, file.number))
                file.removed_in_run = world_.starts;
            // It may be open when the sender ends.
            record_.may_lose |= file.held != nullptr;
        });
    }

    void destroy(std::string_view text, bool leaves_trace) {
        while (!text.empty()) {
            const std::string line{take_until('\n', text)};
            record_.destroyed.insert(line);
            if (!leaves_trace) record_.destroyed_without_trace.insert(line);
        }
    }

    FollowWorld& world_;
    Dice& dice_;
    Record& record_;
    const Traits traits_;
    const std::string log_ = traits_.stem + ".log";
    const Rotation rotation_ = static_cast<Rotation>(dice_.roll(6));
    const bool copies_ = dice_.once_in(3);
    const std::string header_ = dice_.once_in(4) ? "time,text\n" : "";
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
    Jobs(FollowWorld& world, Dice& dice, Record& record) : world_{world}, dice_{dice}, record_{record} {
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
    static std::string name_of(int job) { return fmt::format("job-{}.log", job); }
    std::string write(int job) {
        const auto number = static_cast<int>(record_.written.size());
        const auto line = fmt::format("line {} of a job", number);
        record_.written[line] = {job, number};
        world_.append(name_of(job), line + "\n");
        return line;
    }
    void begin_job() {
        const auto job = ++record_.files;
        running_.emplace_back(job, std::vector{write(job)});
        world_.history += fmt::format("begin {}; ", name_of(record_.files));
    }
    /// As with `docker run --rm`.
    void end_job() {
        auto [job, lines] = running_.front();
        running_.pop_front();
        world_.history += fmt::format("end {}; ", name_of(job));
        const bool leaves_trace = record_.has_sent_from(world_, job);
        lines.push_back(write(job));
        world_.remove(name_of(job));
        record_.may_lose = true;
        record_.destroyed.insert(lines.begin(), lines.end());
        if (!leaves_trace) record_.destroyed_without_trace.insert(lines.begin(), lines.end());
    }
    void run_the_same() {
        const auto name = fmt::format("cron-{}.log", 20260000 + ++record_.files);
        world_.history += name + "; ";
        for (int line = 0; line < 12; ++line, ++same_lines) world_.append(name, std::string{same_line} + "\n");
        record_.has_files_alike = true;
    }

    FollowWorld& world_;
    Dice& dice_;
    Record& record_;
    const bool says_the_same_ = dice_.once_in(4);
    std::deque<std::pair<int, std::vector<std::string>>> running_;
};

void run_sender(FollowWorld& world, Dice& dice) {
    const auto choice = dice.roll(16);
    const auto did = [&](const char* what) { world.history += fmt::format("[{}] ", what); };
    if (!world.runs()) {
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

void judge(const FollowWorld& world, const Record& record) {
    const bool may_repeat = record.has_files_alike && world.times_said("may be repeated") > 0;
    BOOST_TEST((record.has_files_alike || world.times_said("begins like") == 0));
    BOOST_TEST((record.may_lose || world.times_said("possible loss") == 0));
    std::set<std::string> arrived;
    std::map<int, int> last_of_file;
    for (const auto& message : world.ledger) {
        if (message == Jobs::same_line) continue;
        const auto line = record.written.find(message);
        if (line == record.written.end()) {
            // Only a copy that is sent whole, or whose original is gone, can end inside a line.
            BOOST_REQUIRE_MESSAGE(message == "time,text" || (world.times_said("is cut") > 0 && may_repeat),
                                  "never written: " << message.substr(0, 20));
        } else if (!arrived.insert(message).second) {
            BOOST_REQUIRE_MESSAGE(may_repeat, "doubled: " << message.substr(0, 20));
        } else if (const auto [file, number] = line->second; std::exchange(last_of_file[file], number) > number) {
            BOOST_FAIL("out of order: " << message.substr(0, 20));
        }
    }
    for (const auto& [line, position] : record.written) {
        if (arrived.contains(line)) continue;
        BOOST_REQUIRE_MESSAGE(record.destroyed.contains(line), "not sent: " << line.substr(0, 20));
        if (record.only_for_run.contains(line) && record.only_for_run.at(line) != world.starts) continue;
        BOOST_REQUIRE_MESSAGE(record.destroyed_without_trace.contains(line) || world.times_said("possible loss") > 0,
                              "lost in silence: " << line.substr(0, 20));
    }
}

void end_world(FollowWorld& world, const Record& record, std::uint64_t seed, std::size_t same_lines = 0) {
    if (!world.runs()) world.start();
    const auto left = world.stop();
    BOOST_TEST_CONTEXT("ANEL_SEED=" << seed << " ANEL_WORLDS=1: " << world.history) {
        BOOST_TEST(left == "");
        BOOST_TEST(static_cast<std::size_t>(std::ranges::count(world.ledger, Jobs::same_line)) == same_lines);
        judge(world, record);
    }
}

void run_one_log(std::uint64_t seed) {
    Dice dice{seed};
    FollowWorld world;
    Record record;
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
    FollowWorld world;
    Record record;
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

BOOST_AUTO_TEST_CASE(that_holds_for_many_logs_with_any_bytes_and_writers_that_keep_old_files_open) {
    for (std::uint64_t world = 0; world < worlds(); ++world) run_many_logs(seed() + world);
}

BOOST_AUTO_TEST_CASE(worlds_that_once_had_a_false_alarm) {
    for (const auto known : {20690U, 530479U, 1732887008U}) run_one_log(known);
}

BOOST_AUTO_TEST_SUITE_END()
