// The position of a feed reader, and what an answer means for it. Pure: answers go in, a verdict comes out.
//
// The position is an offset in the output of one ledger. Only bytes that begin exactly there move it. So no byte is
// shown
// twice and none is left out, whichever node it comes from.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "common/feed_protocol.hpp"

namespace anel::command {

class FeedCursor {
public:
    /// Where reading begins if no offset was given. The first node that answers says where that is.
    enum class Start { oldest, end };
    explicit FeedCursor(std::optional<std::uint64_t> offset, std::string ledger = {}, Start start = Start::end)
        : offset_{offset}, ledger_{std::move(ledger)}, start_{start} {}

    [[nodiscard]] FeedRead request() const;

    /// The next bytes of the output; empty: none came, but the node is alive.
    struct GoOn {
        std::string_view bytes;
    };
    /// This node cannot help now. Another one may continue at the same position.
    struct GoElsewhere {
        std::string why;
    };
    /// No node can continue from here.
    struct GiveUp {
        std::string why;
    };
    using Verdict = std::variant<GoOn, GoElsewhere, GiveUp>;
    [[nodiscard]] Verdict judge(const FeedAnswer& answer);

    [[nodiscard]] std::optional<std::uint64_t> offset() const { return offset_; }
    [[nodiscard]] const std::string& ledger() const { return ledger_; }  ///< empty: not known yet
    /// The first byte that is still there, if no offset was given.
    [[nodiscard]] std::uint64_t begin() const { return begin_; }
    [[nodiscard]] std::uint64_t end() const { return end_; }  ///< as the last answer said
    [[nodiscard]] Round round() const { return round_; }      ///< the last round before that end
    void seek(std::uint64_t offset) { offset_ = offset; }

private:
    std::optional<std::uint64_t> offset_;
    std::string ledger_;
    Start start_;
    std::uint64_t begin_ = 0;
    std::uint64_t end_ = 0;
    Round round_;
};

}  // namespace anel::command
