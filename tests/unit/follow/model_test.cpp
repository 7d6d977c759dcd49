// A random writer that renames, copies, truncates, compresses and links, and a sender that is killed and away at random.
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

/// Its deeds are made of steps, and the sender may run between any two.
class Writer {
public:
    Writer(FollowWorld& world, Dice& dice) : world_{world}, dice_{dice} {
        begin_file();
        append(live_, lines(live_));
    }

    [[nodiscard]] std::vector<std::string> names() const {
        if (rotation_ == Rotation::new_name || rotation_ == Rotation::symbolic_link) return {"part-*", "app.log"};
        return {"app.log"};
    }
    [[nodiscard]] bool destroys() const { return retained_ != 0 || rotation_ == Rotation::copy_and_truncate; }
    [[nodiscard]] bool makes_files_alike() const {
        return copies_ || !header_.empty() || rotation_ == Rotation::copy_and_truncate;
    }
    [[nodiscard]] bool is_in_a_deed() const { return !steps_.empty(); }

    void step() {
        if (steps_.empty()) plan();
        const auto next = std::move(steps_.front());
        steps_.pop_front();
        next();
    }

    std::map<std::string, std::pair<int, int>> written;  ///< each line with its file, and its number in that
    std::set<std::string> destroyed;
    std::set<std::string> destroyed_without_trace;

private:
    struct File {
        std::string name;
        int number = 0;
        std::string text{};
        std::string suffix{};  ///< of an archive
        std::vector<std::string> copies{};
        [[nodiscard]] std::string path() const { return name + suffix; }
    };

    void then(const std::string& what, std::function<void()> step) {
        steps_.emplace_back([this, what, deed = std::move(step)] {
            world_.history += fmt::format("{} ({} lines); ", what, written.size());
            deed();
        });
    }

    void plan() {
        const auto choice = dice_.roll(12);
        if (choice < 3) rotate();
        else if (choice == 3 && copies_)
            copy(live_.copies.emplace_back(fmt::format("app.log-{}", 20300000 + ++copies_made_)));
        else if (choice == 4 && copies_ && live_.name == "app.log") replace();
        else if (choice == 5 && !old_.empty() && old_.back().suffix.empty() && rotation_ != Rotation::copy_and_truncate)
            write_late();
        else write();
    }

    /// Some files are longer than a banner can be.
    std::string lines(File& file) {
        std::string text;
        for (auto count = 1 + dice_.roll(dice_.once_in(4) ? 40 : 4); count > 0; --count) {
            const auto line = fmt::format("line {} {}", written.size(), std::string(padding_, 'x'));
            written[line] = {file.number, static_cast<int>(written.size())};
            text += line + "\n";
        }
        return text;
    }
    void append(File& file, const std::string& text) {
        file.text += text;
        world_.append(file.name, text);
    }
    void write() {
        const auto text = lines(live_);
        const auto cut = dice_.once_in(3) ? dice_.roll(text.size()) : text.size();
        then(fmt::format("write {} bytes", cut), [=, this] { append(live_, text.substr(0, cut)); });
        if (cut < text.size()) then("write the rest", [=, this] { append(live_, text.substr(cut)); });
    }
    /// A worker that has not noticed the rotation. If its file is removed, nothing tells of these lines.
    void write_late() {
        then("write to the old file", [this] {
            const auto text = lines(old_.back());
            append(old_.back(), text);
            for (std::string_view rest = text; !rest.empty();) destroyed_without_trace.emplace(take_until('\n', rest));
        });
    }

    void write_in_two_steps(const std::string& name, const std::string& bytes) {
        const auto cut = dice_.roll(bytes.size() + 1);
        then("begin " + name, [=, this] { world_.append(name, bytes.substr(0, cut)); });
        then("end " + name, [=, this] { world_.append(name, bytes.substr(cut)); });
    }
    void copy(const std::string& name) { write_in_two_steps(name, live_.text); }
    void replace() {
        then("replace by a longer copy", [this] {
            live_.text += lines(live_);
            world_.append(".new", live_.text);
            world_.rename(".new", live_.name);
        });
    }

    void begin_file() {
        const bool keeps_name =
            rotation_ == Rotation::shift || rotation_ == Rotation::date || rotation_ == Rotation::copy_and_truncate;
        ++files_made_;
        live_ = {keeps_name ? "app.log"
                            : fmt::format("{}{}", rotation_ == Rotation::hard_link ? "app.log." : "part-",
                                          20260000 + files_made_),
                 files_made_};
        append(live_, header_);
        if (rotation_ != Rotation::symbolic_link && rotation_ != Rotation::hard_link) return;
        world_.remove("app.log");
        if (rotation_ == Rotation::hard_link) create_hard_link(world_.path(live_.name), world_.path("app.log"));
        else create_symlink(std::filesystem::path{live_.name}, world_.path("app.log"));
    }

    void rotate() {
        const auto dated = fmt::format("app.log.{}", 20260000 + live_.number);
        if (rotation_ == Rotation::copy_and_truncate) {
            copy(dated);
            const auto copied = live_.text;
            if (dice_.once_in(2)) write();
            then("truncate", [=, this] {
                const auto is_sent = [&](const auto& line) {
                    return written.contains(line) && written[line].first == live_.number;
                };
                // A truncation shows only in a file that the sender has read from, and that no copy has replaced.
                destroy(live_.text.substr(copied.size()), !copies_ && std::ranges::any_of(world_.ledger, is_sent));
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
        old_.push_back(live_);
        const auto move = [&](File& file, const std::string& name) {
            world_.rename(file.path(), name + file.suffix);
            file.name = name;
        };
        if (rotation_ == Rotation::date) move(old_.back(), dated);
        if (rotation_ != Rotation::shift) return;
        for (std::size_t index = 0; index < old_.size(); ++index)
            move(old_[index], fmt::format("app.log.{}", old_.size() - index));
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
        });
    }

    void destroy(std::string_view text, bool leaves_trace) {
        while (!text.empty()) {
            const std::string line{take_until('\n', text)};
            destroyed.insert(line);
            if (!leaves_trace) destroyed_without_trace.insert(line);
        }
    }

    FollowWorld& world_;
    Dice& dice_;
    const Rotation rotation_ = static_cast<Rotation>(dice_.roll(6));
    const bool copies_ = dice_.once_in(3);
    const std::string header_ = dice_.once_in(4) ? "time,text\n" : "";
    const std::string suffix_ = std::array{"", "", ".gz", ".zst"}[dice_.roll(4)];
    const std::size_t compress_delay_ = dice_.roll(2);
    const std::size_t retained_ = dice_.once_in(3) ? 1 + dice_.roll(3) : 0;
    const std::size_t padding_ = dice_.once_in(2) ? 0 : 1500;
    File live_;
    std::deque<File> old_;
    int files_made_ = 0;
    int copies_made_ = 0;
    std::deque<std::function<void()>> steps_;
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

void judge(const FollowWorld& world, const Writer& writer) {
    const bool may_repeat = world.times_said("may be repeated") > 0;
    BOOST_TEST((writer.makes_files_alike() || !may_repeat));
    BOOST_TEST((writer.destroys() || world.times_said("possible loss") == 0));
    std::set<std::string> arrived;
    std::map<int, int> last_of_file;
    for (const auto& message : world.ledger) {
        const auto line = writer.written.find(message);
        if (line == writer.written.end()) {
            // Only a copy that is sent whole, or whose original is gone, can end inside a line.
            BOOST_REQUIRE_MESSAGE(message == "time,text" || (world.times_said("is cut") > 0 && may_repeat),
                                  "never written: " << message.substr(0, 20));
        } else if (!arrived.insert(message).second) {
            BOOST_REQUIRE_MESSAGE(may_repeat, "doubled: " << message.substr(0, 20));
        } else if (const auto [file, number] = line->second; std::exchange(last_of_file[file], number) > number) {
            BOOST_FAIL("out of order: " << message.substr(0, 20));
        }
    }
    for (const auto& [line, position] : writer.written) {
        if (arrived.contains(line)) continue;
        BOOST_REQUIRE_MESSAGE(writer.destroyed.contains(line), "not sent: " << line.substr(0, 20));
        BOOST_REQUIRE_MESSAGE(writer.destroyed_without_trace.contains(line) || world.times_said("possible loss") > 0,
                              "lost in silence: " << line.substr(0, 20));
    }
}

void run_world(std::uint64_t seed) {
    Dice dice{seed};
    FollowWorld world;
    Writer writer{world, dice};
    world.start(writer.names());
    world.run({});
    const auto eagerness = 1 + dice.roll(4);
    for (auto steps = 5 + dice.roll(60); steps > 0 || writer.is_in_a_deed(); steps -= steps > 0 ? 1 : 0) {
        writer.step();
        for (auto turns = dice.roll(eagerness + 1); turns > 0; --turns) run_sender(world, dice);
    }
    if (!world.runs()) world.start();
    const auto left = world.stop();
    BOOST_TEST_CONTEXT("ANEL_SEED=" << seed << " ANEL_WORLDS=1: " << world.history) {
        BOOST_TEST(left == "");
        judge(world, writer);
    }
}

}  // namespace

BOOST_AUTO_TEST_CASE(each_line_arrives_once_and_in_order_or_its_loss_is_reported) {
    const char* given = std::getenv("ANEL_WORLDS");
    const auto worlds = given != nullptr ? std::stoull(given) : 200;
    for (std::uint64_t world = 0; world < worlds; ++world) run_world(seed() + world);
}

BOOST_AUTO_TEST_SUITE_END()
