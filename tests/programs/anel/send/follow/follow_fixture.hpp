// A fixture for `anel send --follow`: a folder of log files, a vector in place of the ring, and a manual clock.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>
#include <zlib.h>
#include <zstd.h>

#include <boost/test/unit_test.hpp>
#include <deque>
#include <format>
#include <fstream>
#include <functional>
#include <set>
#include <thread>

#include "common/text/lines.hpp"
#include "programs/anel/send/follow/follower.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/temporary_folder.hpp"

namespace anel::testing {

inline std::string gzip_of(std::string text) {
    z_stream stream{};
    deflateInit2_(&stream, 1, Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY, ZLIB_VERSION, sizeof stream);
    std::string packed(deflateBound(&stream, text.size()), '\0');
    stream.next_in = reinterpret_cast<Bytef*>(text.data());
    stream.avail_in = static_cast<uInt>(text.size());
    stream.next_out = reinterpret_cast<Bytef*>(packed.data());
    stream.avail_out = static_cast<uInt>(packed.size());
    deflate(&stream, Z_FINISH);
    packed.resize(stream.total_out);
    deflateEnd(&stream);
    return packed;
}

inline std::string zstd_of(const std::string& text) {
    std::string packed(ZSTD_compressBound(text.size()), '\0');
    packed.resize(ZSTD_compress(packed.data(), packed.size(), text.data(), text.size(), 1));
    return packed;
}

/// Gives every new file and every write a later timestamp than the previous one, so that file times compare the same
/// way on every machine.
class LogDisk {
public:
    [[nodiscard]] std::filesystem::path path(const std::string& name) const { return folder_.path() / name; }
    [[nodiscard]] bool has(const std::string& name) const { return exists(path(name)); }

    /// Appends to a file, creating it if necessary.
    void append(const std::string& name, std::string_view text) {
        if (!has(name)) create(name);
        std::ofstream{path(name), std::ios::app | std::ios::binary} << text;
        touch(name);
    }
    /// Opens a file for appending, to simulate a writer that keeps its log open.
    [[nodiscard]] std::shared_ptr<Descriptor> hold(const std::string& name) const {
        return std::make_shared<Descriptor>(::open(path(name).c_str(), O_WRONLY | O_APPEND | O_CLOEXEC));
    }
    void append(const Descriptor& held, std::string_view text) {
        BOOST_REQUIRE(::write(held.get(), text.data(), text.size()) == std::ssize(text));
        touch(std::format("/proc/self/fd/{}", held.get()));
    }
    void write_at(const std::string& name, std::uint64_t offset, std::string_view text) {
        std::ofstream{path(name), std::ios::in | std::ios::binary}.seekp(static_cast<std::streamoff>(offset)) << text;
    }
    void truncate(const std::string& name, std::uint64_t bytes = 0) {
        resize_file(path(name), bytes);
        touch(name);
    }
    void rename(const std::string& from, const std::string& to) { std::filesystem::rename(path(from), path(to)); }
    void remove(const std::string& name) { std::filesystem::remove(path(name)); }
    [[nodiscard]] std::string read(const std::string& name) const {
        return (std::ostringstream{} << std::ifstream{path(name), std::ios::binary}.rdbuf()).str();
    }

private:
    void create(const std::string& name) {
        const auto tick = [] {
            timespec now{};
            ::clock_gettime(CLOCK_REALTIME_COARSE, &now);
            return std::chrono::seconds{now.tv_sec} + std::chrono::nanoseconds{now.tv_nsec};
        };
        while (tick() <= written_) std::this_thread::sleep_for(std::chrono::microseconds{500});
        create_directories(path(name).parent_path());
        // Keep the file open, so that its inode is never reused.
        const auto& file = files_.emplace_back(::open(path(name).c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0644));
        struct stat status{};
        BOOST_REQUIRE(::fstat(file.get(), &status) == 0);
        written_ = std::chrono::seconds{status.st_mtim.tv_sec} + std::chrono::nanoseconds{status.st_mtim.tv_nsec};
    }
    void touch(const std::string& name) {
        const timespec time{(++written_).count() / 1'000'000'000, written_.count() % 1'000'000'000};
        const std::array times{time, time};
        BOOST_REQUIRE(::utimensat(AT_FDCWD, path(name).c_str(), times.data(), 0) == 0);
    }

    TemporaryFolder folder_{"follow"};
    std::vector<Descriptor> files_;
    std::chrono::nanoseconds written_{};
};

/// Runs the sender's logic for reading lines and saving state, as `anel send --follow` does.
class FollowFixture : public LogDisk {
public:
    command::SendOptions options;
    std::vector<std::string> ledger;
    std::set<std::string> unpacked;  ///< the messages that were read from archives
    std::string warning_text;
    std::string history;  ///< included in failure messages
    std::string journal;  ///< the contents of the state file
    std::size_t piece_bytes = 1024 * 1024;
    std::optional<std::size_t> open_files_max;
    std::chrono::milliseconds clock_step{};  ///< added to the clock each time the source reads it
    int starts = 0;
    std::function<void()> before_scan = [] {};  ///< called whenever the sender might scan its folders
    /// Called for each warning. It also receives the last message that the sender read in that step, if there is one.
    std::function<void(const std::string&, std::string_view)> on_notice = [](const auto&, auto) {};

    /// Starts the sender. @param names  the files to follow; if empty, those of the previous run
    void start(const std::vector<std::string>& names = {}) {
        if (!names.empty()) options.follow.clear();
        for (const auto& name : names) options.follow.push_back(path(name));
        state_ = {};
        ++starts;
        before_scan();
        for (std::string_view rest = journal; !rest.empty();)
            BOOST_REQUIRE(command::apply_line(take_until('\n', rest), state_).value());
        auto opened = open_follower(options, state_,
                                    {.warn =
                                         [this](const std::string& line) {
                                             warning_text += line + "\n";
                                             history += "<" + line + "> ";
                                             notices_.push_back(line);
                                         },
                                     .now = [this] { return now_ += clock_step; },
                                     .wall = [] { return std::chrono::system_clock::time_point{}; },
                                     .open_files_max = open_files_max});
        BOOST_REQUIRE_MESSAGE(opened, error_text(opened));
        source_ = std::move(*opened);
        state_.settle(ledger.size());
        state_.drop_batches();
        BOOST_REQUIRE(source_->catch_up());
        save();
    }
    [[nodiscard]] bool is_running() const { return source_ != nullptr; }

    /// Reads one batch from the source and pushes it. @return whether there was a batch, or more work is pending
    bool step() {
        before_scan();
        const auto lines = source_->next(piece_bytes, {});
        BOOST_REQUIRE_MESSAGE(lines, error_text(lines));
        if (!lines->messages.empty()) {
            state_.batches.push_back(lines->batch);
            history += std::format("<{} to line {}> ", state_.files.at(lines->batch.file).name, lines->batch.end.lines);
            if (state_.files.at(lines->batch.file).is_archive)
                unpacked.insert(lines->messages.begin(), lines->messages.end());
        }
        save(lines->messages.empty() ? "" : lines->messages.back());
        in_flight_.insert(in_flight_.end(), lines->messages.begin(), lines->messages.end());
        return !lines->messages.empty() || lines->has_more;
    }
    /// Writes up to `most` of the pushed messages to the ledger, and acks them.
    void ack(std::size_t most = SIZE_MAX) {
        for (; most > 0 && !in_flight_.empty(); --most, in_flight_.pop_front()) ledger.push_back(in_flight_.front());
        state_.settle(ledger.size());
    }
    /// Lets the source track its files without sending, as it does while the ring accepts no messages.
    void keep_up() {
        before_scan();
        source_->keep_up();
        save();
    }
    void pass_time(std::chrono::milliseconds time) { now_ += time; }
    /// Runs the sender for this much simulated time.
    void run(std::chrono::milliseconds time = std::chrono::seconds{5}) {
        constexpr std::chrono::milliseconds wait{250};
        for (const auto until = now_ + time; now_ <= until; pass_time(wait)) {
            for (ack(); step();) ack();
        }
    }
    /// Kills the sender. @param written  the number of in-flight messages that still reach the ledger
    void kill(std::size_t written = 0) {
        ack(written);
        in_flight_.clear();
        source_.reset();
    }
    /// Stops the sender gracefully, as a signal would. @return the error, or an empty string if everything was sent
    std::string stop() {
        source_->stop();
        Result<bool> ended = false;
        for (int turns = 0; ended == false; ended = source_->has_ended()) {
            BOOST_REQUIRE_MESSAGE(++turns < 10'000, "the sender does not stop: " + warning_text);
            if (!step()) pass_time(std::chrono::milliseconds{250});
            ack();
        }
        save();
        kill();
        return error_text(ended);
    }

    [[nodiscard]] std::size_t count_warnings(std::string_view words) const {
        std::size_t count = 0;
        for (auto at = warning_text.find(words); at != warning_text.npos; at = warning_text.find(words, at + 1))
            ++count;
        return count;
    }

private:
    void save(std::string_view last_message = {}) {
        for (const auto& notice : std::exchange(notices_, {})) on_notice(notice, last_message);
        journal += line_of_state(state_, state_.files.take_changed());
    }

    command::SendState state_;
    command::FollowTime now_{std::chrono::hours{1}};
    std::unique_ptr<command::LineSource> source_;
    std::deque<std::string> in_flight_;
    std::vector<std::string> notices_;  ///< the warnings from the current step
};

}  // namespace anel::testing
