// Follows a file by its name, as `tail -F` does: it may be created later, grow, or be replaced. If it is output.txt,
// the finished files of the output count as the text before it.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>

#include "common/file_watch.hpp"
#include "ring/ledger/output/output.hpp"

namespace anel::command {

class Follower {
public:
    explicit Follower(std::filesystem::path path) : path_{std::move(path)} {}

    /// Opens the file if it is there. @return whether it is open.
    bool open();
    [[nodiscard]] std::uint64_t size() const;
    /// The first byte that was not removed, and the first byte of the file that has the name now.
    [[nodiscard]] std::uint64_t begin() const { return series_ ? series_->output.begin().value_or(0) : 0; }
    [[nodiscard]] std::uint64_t newest() const { return series_ ? series_->output.newest().base : 0; }
    [[nodiscard]] std::uint64_t offset() const { return offset_; }
    void seek(std::uint64_t offset) {
        offset_ = offset;
        ahead_ = offset > size();
    }
    /// The offset at which the last `rounds` rounds begin. None: the text there cannot be read.
    [[nodiscard]] std::optional<std::uint64_t> offset_of_last_rounds(std::uint64_t rounds);

    /// What has happened to the file, apart from growing.
    enum class Change {
        none,
        replaced,   ///< another file has the name: reading continues at its start
        shortened,  ///< by another program: reading continues at its start
    };
    /// Calls `each` with everything there is to read, until it returns false.
    /// An error: a file cannot be read, or text is missing between two files.
    Result<Change> read(const std::function<bool(std::string_view)>& each);
    /// Waits until something may have changed; a signal ends the wait.
    void wait(std::chrono::milliseconds timeout);

    /// How many bytes were removed with their files before they could be read, since the last call.
    [[nodiscard]] std::uint64_t take_missed() { return std::exchange(missed_, 0); }

private:
    struct Series {
        Folders folders;
        Output output;
    };
    [[nodiscard]] std::optional<Series> open_series();
    [[nodiscard]] Result<std::size_t> read_file(std::span<char> into, std::uint64_t offset);
    [[nodiscard]] bool has_lost_its_name() const;
    [[nodiscard]] std::filesystem::path folder() const { return path_.has_parent_path() ? path_.parent_path() : "."; }

    std::filesystem::path path_;
    FileSystem files_;
    // At most one of these two is open.
    std::optional<Series> series_;  ///< output.txt and the finished files before it
    Descriptor plain_;              ///< a file with any other name
    bool anew_ = false;             ///< the next file is read from its start
    bool ahead_ = false;            ///< the file has yet to grow to the offset, so it was not shortened
    std::uint64_t missed_ = 0;
    FileWatch watch_;
    bool watching_ = false;
    std::uint64_t offset_ = 0;
};

}  // namespace anel::command
