// Prints output for `anel watch`, wherever it comes from.
#pragma once

#include <cstdint>
#include <string_view>

#include "client/command/watch/output_reader.hpp"

namespace anel::command {

struct PrintOptions {
    bool json = false;
    std::uint64_t until_rounds = 0;  ///< 0: no limit
    std::uint64_t count = 0;         ///< of messages; 0: no limit
};

/// Prints lines as they are, or a JSON object for each message, until the requested amount has been shown.
class Printer {
public:
    explicit Printer(const PrintOptions& options) : options_{options} {}

    [[nodiscard]] bool done() const { return done_; }
    /// Only for jsonl, where no line ends a round: enough was shown if the caller knows that a round ends here.
    [[nodiscard]] bool may_be_done() const {
        return in_jsonl_round_ && rounds_ + 1 == options_.until_rounds && !cutter_.inside_line();
    }
    void restart() {
        cutter_.clear();
        reader_ = {};
    }
    /// Prints the messages in these bytes. @return false: enough was shown.
    bool print(std::string_view bytes);

private:
    void show(std::string_view line);
    void show_message(const ShownMessage& message);
    void end_round();

    PrintOptions options_;
    LineCutter cutter_;
    OutputReader reader_;
    std::uint64_t rounds_ = 0;
    std::uint64_t messages_ = 0;
    bool in_jsonl_round_ = false;
    bool done_ = false;
};

}  // namespace anel::command
