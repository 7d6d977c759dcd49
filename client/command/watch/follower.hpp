// Follows a file by its name, as `tail -F` does: it may be created later, grow, or be replaced. If it is output.txt,
// the finished files of the output count as the text before it.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "client/command/watch/growing_file.hpp"
#include "common/file_watch.hpp"

namespace anel::command {

class Follower {
public:
    explicit Follower(std::filesystem::path path);

    /// Opens the file if it is there. @return whether it is open.
    bool open();
    [[nodiscard]] std::uint64_t size() const { return file_->size(); }
    /// The first byte that was not removed, and the first byte of the file that has the name now.
    [[nodiscard]] std::uint64_t begin() const { return file_->begin(); }
    [[nodiscard]] std::uint64_t newest() const { return file_->newest(); }
    [[nodiscard]] std::uint64_t offset() const { return offset_; }
    void seek(std::uint64_t offset) {
        offset_ = offset;
        ahead_ = offset > size();
    }
    /// The offset at which the last `rounds` rounds begin. None: the text there cannot be read.
    [[nodiscard]] std::optional<std::uint64_t> offset_of_last_rounds(std::uint64_t rounds) const;

    /// What has happened to the file, apart from growing.
    enum class Change {
        none,
        replaced,   ///< another file has the name: read on from its start
        shortened,  ///< by another program: read on from its start
    };
    /// Calls `each` with all that there is to read, until it returns false.
    /// An error: a file cannot be read, or text is missing between two files.
    Result<Change> read(const std::function<bool(std::string_view)>& each);
    /// Waits until something may have changed; a signal ends the wait.
    void wait(std::chrono::milliseconds most);

    /// How many bytes were removed with their files before they could be read, since the last call.
    [[nodiscard]] std::uint64_t take_missed() { return std::exchange(missed_, 0); }

private:
    void watch_folder();

    std::filesystem::path path_;
    std::unique_ptr<GrowingFile> file_;
    bool anew_ = false;   ///< the next file is read from its start
    bool ahead_ = false;  ///< the file has yet to grow to the offset, so it was not shortened
    std::uint64_t missed_ = 0;
    FileWatch watch_;
    bool watching_ = false;
    std::uint64_t offset_ = 0;
};

}  // namespace anel::command
