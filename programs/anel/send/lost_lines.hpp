// Reads lines again that `anel send --resume` or `--follow` has sent, after a restore of the ring has lost them.
#pragma once

#include <format>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "programs/anel/send/line_source.hpp"

namespace anel::command {

class LostLines {
public:
    /// @param stored  how many of the sender's messages the ring still has
    LostLines(LineSource& source, const SendState& state, std::uint64_t stored, std::size_t piece_bytes,
              bool with_filename)
        : source_{source}, piece_bytes_{piece_bytes}, with_filename_{with_filename} {
        auto sent = state;
        sent.settle(sent.saved_count());
        auto begin = sent.count;
        auto first = sent.history.end();
        while (begin > stored && first != sent.history.begin()) begin -= (--first)->messages;
        is_recorded_ = begin <= stored;
        skipped_ = stored - std::min(stored, begin);
        left_.assign(first, sent.history.end());
    }

    /// Whether the state file reaches back to the first lost line.
    [[nodiscard]] bool is_recorded() const { return is_recorded_; }
    [[nodiscard]] bool has_more() const { return !left_.empty(); }

    /// Returns the next few megabytes, once their hash has shown that they are what was sent.
    /// Fails with `modified_externally` if no file has them any more.
    Result<std::vector<std::string>> next() {
        const SentLines wanted = left_.front();
        left_.pop_front();
        auto& reader = readers_[wanted.file];
        auto messages = reader ? read(*reader, wanted) : std::nullopt;
        for (std::size_t attempt = 0; !messages; ++attempt) {
            const auto opened = source_.reread(wanted.file, attempt);
            if (!opened) return failure(ErrorCode::modified_externally, "the input no longer has the lost lines");
            reader = *opened;
            if (reader) messages = read(*reader, wanted);
        }
        reader->release_buffer();
        return std::move(*messages);
    }

private:
    std::optional<std::vector<std::string>> read(LineReader& reader, const SentLines& wanted) {
        if (reader.position().bytes > wanted.begin || reader.pass_bytes(wanted.begin) != true) return std::nullopt;
        const auto prefix = with_filename_ ? filename_prefix(reader.name(), piece_bytes_) : "";
        std::vector<std::string> messages;
        for (std::uint64_t count = 0; count < wanted.messages;) {
            const auto lines = reader.take_again(wanted.end, wanted.messages - count, piece_bytes_, prefix);
            if (!lines || lines->messages.empty()) return std::nullopt;
            for (const auto message : lines->messages) {
                if (count++ >= skipped_) messages.emplace_back(message);
            }
        }
        if (reader.leads_to(wanted.end) != true) return std::nullopt;
        skipped_ = 0;
        return messages;
    }

    LineSource& source_;
    std::size_t piece_bytes_;
    bool with_filename_;
    bool is_recorded_ = false;
    std::uint64_t skipped_ = 0;  ///< how many messages of the first entry the ring has
    std::deque<SentLines> left_;
    std::map<std::uint64_t, std::shared_ptr<LineReader>> readers_;
};

}  // namespace anel::command
