// Turns the rounds that a reader has received into messages, one at a time, so that each reuses the memory of the last.
#pragma once

#include <optional>
#include <span>

#include "anel/reader.hpp"
#include "common/reading/source.hpp"

namespace anel::client {

class ReceivedMessages {
public:
    /// @param rounds  must stay valid until empty() is true
    void start(std::span<const RoundText> rounds, LedgerId ledger) {
        rounds_ = rounds;
        ledger_ = ledger;
        advance();
    }
    [[nodiscard]] bool empty() const { return next_ == nullptr; }
    /// Returns the error for a round that cannot be parsed. No message follows it.
    [[nodiscard]] const std::optional<ReadError>& error() const { return error_; }

    /// The cursor of the message that take() returns next.
    [[nodiscard]] Cursor next_cursor() const { return {ledger_, next_->sequence, rounds_.front().hash}; }
    [[nodiscard]] ReadMessage take() {
        const auto& round = rounds_.front();
        const auto fields = next_->client.value_or(ParsedMessage::ClientFields{});
        ReadMessage message{.sequence = next_->sequence,
                            .round = round.round,
                            .wall_us = round.wall_us,
                            .node = next_->node,
                            .payload = std::string{*next_->payload()},
                            .cursor = std::string{cursors_->text_of(next_->sequence)},
                            .client_id = std::string{fields.client_id},
                            .client_sequence = fields.client_sequence,
                            .timestamp = fields.timestamp};
        advance();
        return message;
    }

private:
    void advance() {
        for (; !rounds_.empty() && !error_; rounds_ = rounds_.subspan(1)) {
            if (!parser_) {
                parser_.emplace(rounds_.front());
                cursors_.emplace(ledger_, rounds_.front().hash);
            }
            next_ = parser_->next();
            if (next_ != nullptr && next_->payload()) return;
            if (!parser_->is_whole()) error_ = not_messages(rounds_.front());
            parser_.reset();
        }
        next_ = nullptr;
    }

    std::span<const RoundText> rounds_;  ///< the first one is being parsed
    LedgerId ledger_;
    std::optional<MessageParser> parser_;
    std::optional<RoundCursors> cursors_;
    const ParsedMessage* next_ = nullptr;
    std::optional<ReadError> error_;
};

}  // namespace anel::client
