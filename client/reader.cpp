#include "client/reader.hpp"

#include <fmt/format.h>

#include <deque>

#include "client/feed_source.hpp"
#include "common/reading/tailer.hpp"
#include "common/try.hpp"

namespace anel::client {
namespace {

Result<Selection> selection_of(const ReaderOptions& options) {
    Selection selection{.follow = true};
    if (std::holds_alternative<from::End>(options.start)) selection.start = Selection::End{};
    if (const auto* first = std::get_if<Sequence>(&options.start)) selection.start = *first;
    if (const auto* time = std::get_if<from::Time>(&options.start)) {
        selection.search.since = std::max<WallTime>(time->wall_us, 1);
    }
    if (const auto* given = std::get_if<from::Cursor>(&options.start)) {
        const auto cursor = parse_cursor(given->text);
        if (!cursor) {
            return failure(ErrorCode::bad_configuration,
                           fmt::format("'{}' is not the cursor of a message", given->text));
        }
        selection.start = *cursor;
    }
    return selection;
}

}  // namespace

class Reader::Body {
public:
    Body(std::unique_ptr<FeedSource> source, const Selection& selection)
        : source_{std::move(source)}, tailer_{*source_, selection} {}

    tl::expected<std::optional<ReadMessage>, Unreadable> next(std::chrono::milliseconds timeout) {
        using std::chrono::steady_clock;
        constexpr std::chrono::milliseconds slice_max = std::chrono::hours{1};  // so that no sum of times overflows
        const auto begun = steady_clock::now();
        for (auto left = timeout; received_.empty() && !broken_;) {
            const auto rounds = tailer_.next(std::clamp(left, {}, slice_max));
            if (!rounds && is_final(rounds.error().fault)) return tl::unexpected{unreadable(rounds.error())};
            if (!rounds) trouble_ = rounds.error().text;
            if (rounds && (!rounds->empty() || tailer_.has_caught_up())) trouble_.clear();
            for (const auto& round : rounds.value_or(std::span<const RoundText>{})) take(round);
            left = timeout - std::chrono::floor<std::chrono::milliseconds>(steady_clock::now() - begun);
            if (received_.empty() && left.count() <= 0) return std::nullopt;
        }
        if (received_.empty()) return tl::unexpected{unreadable(*broken_)};
        auto message = std::move(received_.front());
        received_.pop_front();
        return message;
    }
    [[nodiscard]] const std::string& trouble() const { return trouble_; }

private:
    static Unreadable unreadable(const ReadError& error) {
        return {std::string{name_of(error.fault)}, error.text,
                error.resume.value != 0 ? std::optional{error.resume} : std::nullopt};
    }

    void take(const RoundText& round) {
        if (broken_) return;
        MessageParser parser{round};
        while (const auto* message = parser.next()) {
            const auto sender = message->sender.value_or(ParsedMessage::Sender{});
            received_.push_back({message->sequence, round.round, round.wall_us, message->container,
                                 std::string{message->payload},
                                 to_text(Cursor{tailer_.cursor().ledger, message->sequence, round.hash}),
                                 std::string{sender.client_id}, sender.client_sequence, sender.timestamp});
        }
        if (!parser.is_whole()) broken_ = not_messages(round);
    }

    std::unique_ptr<FeedSource> source_;
    Tailer tailer_;
    std::deque<ReadMessage> received_;
    std::optional<ReadError> broken_;  ///< what follows `received_` is no messages
    std::string trouble_;
};

Result<Reader> Reader::open(const ReaderOptions& options) {
    const auto selection = ANEL_TRY(selection_of(options));
    auto source = ANEL_TRY(FeedSource::open(options.feeds, options.key_file));
    return Reader{std::make_unique<Body>(std::move(source), selection)};
}

Reader::Reader(std::unique_ptr<Body> body) : body_{std::move(body)} {}
Reader::Reader(Reader&&) noexcept = default;
Reader& Reader::operator=(Reader&&) noexcept = default;
Reader::~Reader() = default;

tl::expected<std::optional<ReadMessage>, Unreadable> Reader::next(std::chrono::milliseconds timeout) {
    return body_->next(timeout);
}
const std::string& Reader::trouble() const { return body_->trouble(); }

}  // namespace anel::client
