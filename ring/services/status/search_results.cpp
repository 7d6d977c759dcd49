#include "ring/services/status/search_results.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/escape.hpp"
#include "common/feed_protocol.hpp"
#include "common/http/url.hpp"
#include "common/lines.hpp"
#include "common/os/clock.hpp"
#include "common/utc_time.hpp"

namespace anel {
namespace {

constexpr std::size_t marks_max = 100;

/// Returns false if the parameter is unknown, or its value is invalid.
bool set_parameter(PageQuery& query, std::string_view name, const std::string& value) {
    const auto number = parse_number<std::int64_t>(value).value_or(0);
    if (name == "text") query.filter.texts = {value};
    else if (name == "sender") query.filter.clients = {value};
    else if (name == "ignore_case") query.filter.ignores_case = true;
    else if (name == "since" && number > 0) query.period.since = number;
    else if (name == "until" && number > 0) query.period.until = number;
    else if (name == "before" && number > 0) query.before = {static_cast<std::uint64_t>(number)};
    else if (name == "limit" && number > 0) query.limit = static_cast<std::uint64_t>(number);
    else return false;
    return true;
}

std::string json_line(const RoundText& round, const ParsedMessage& message) {
    if (message.client) return std::string{message.text};
    auto line = fmt::format(R"({{"sequence":{},"round":{},"time":"{}","node":{},)", message.sequence.value,
                            round.round.value, utc_text(round.wall_us), message.node.value);
    append_json_member(line, "message", message.payload().value_or(""));
    return line + "}\n";
}

nlohmann::ordered_json marks_of(const std::vector<bool>& is_match) {
    auto marks = nlohmann::ordered_json::array();
    for (auto end = is_match.begin(); marks.size() < marks_max;) {
        const auto begin = std::find(end, is_match.end(), true);
        if (begin == is_match.end()) break;
        end = std::find(begin, is_match.end(), false);
        marks.push_back({begin - is_match.begin(), end - is_match.begin()});
    }
    return marks;
}

/// Messages can only be read forward, so this searches one window after another, from the newest to the oldest.
class BackwardSearch {
public:
    BackwardSearch(FolderSearch& folder, const PageQuery& query)
        : folder_{folder}, query_{query}, filter_{query.filter} {}

    ReadResult<nlohmann::ordered_json> run() {
        const auto deadline = steady_now() + search_step_time;
        ANEL_TRY(folder_.prepare(query_.filter));
        const auto bounds = ANEL_TRY(folder_.reader().find(query_.period));
        const Sequence first = std::max(bounds.first, bounds.oldest);
        if (query_.period != Search{} && bounds.first < bounds.oldest && bounds.first <= bounds.last)
            warnings_.push_back(fmt::format("the log starts at sequence {}; older messages were removed", first.value));
        before_ = std::min(query_.before, bounds.last.next());
        // Start with a small window, because a frequent text fills the response from the last few rounds.
        for (auto bytes = search_chunk_bytes / 16; before_ > first && !is_full();
             bytes = std::min(2 * bytes, search_chunk_bytes)) {
            const Sequence start = ANEL_TRY(window_start(first, bytes));
            ANEL_TRY(search_window(start));
            if (steady_now() >= deadline) break;
        }
        return nlohmann::ordered_json{{"messages", std::move(messages_)},
                                      {"first", first.value},
                                      {"last", bounds.last.value},
                                      {"before", before_.value},
                                      {"warnings", warnings_}};
    }

private:
    [[nodiscard]] bool is_full() const {
        return messages_.size() >= query_.limit || bytes_ >= limits::feed_answer_bytes_max;
    }

    /// Returns the first message of a window that ends just before `before_`, lies in one file, and has at most about
    /// `bytes` bytes.
    Result<Sequence> window_start(Sequence lowest, std::uint64_t bytes) {
        auto& reader = folder_.reader();
        const Sequence last{before_.value - 1};
        Sequence first = std::max(lowest, reader.manifest().with_sequence(last).base_sequence.next());
        // Without a round index, the size is unknown. Such a range is unreadable, and is reported as one gap.
        if (!ANEL_TRY(reader.round_of(first)) && !ANEL_TRY(reader.round_of(last))) return first;
        while (ANEL_TRY(reader.end_of_chunk(first, bytes)) < last) first.value += (before_.value - first.value) / 2;
        return first;
    }

    /// Adds the matches from `first` up to `before_`, newest first, and moves `before_` back accordingly.
    ReadResult<void> search_window(Sequence first) {
        const Sequence last{before_.value - 1};
        std::deque<MatchList> lists;
        for (Cursor cursor{.sequence = {first.value - 1}}; cursor.sequence < last;) {
            auto found = folder_.search(cursor, last, filter_, {});
            if (found) {
                cursor = lists.emplace_back(std::move(*found)).next;
                if (lists.back().end < last) return read_failure(ReadFault::unreadable, "the ledger has changed");
                continue;
            }
            if (found.error().resume <= cursor.sequence.next()) return forward_error(found);
            warnings_.push_back(found.error().text);
            cursor = {.sequence = {found.error().resume.value - 1}};
        }
        for (auto list = lists.rbegin(); list != lists.rend(); ++list) {
            for (auto part = list->parts.rbegin(); part != list->parts.rend(); ++part) {
                if (!query_.period.is_early(part->wall_us) && !query_.period.is_late(part->wall_us)) add(*part);
                if (is_full()) return {};
            }
        }
        before_ = first;
        return {};
    }

    /// Adds the part's messages, newest first, until the response is full.
    void add(const RoundText& part) {
        std::vector<std::string_view> texts;
        MessageParser all{part};
        while (const auto* message = all.next()) texts.push_back(message->text);
        if (!all.is_whole()) return warnings_.push_back(not_messages(part).text);
        for (; !texts.empty() && !is_full(); texts.pop_back()) {
            before_ = {part.first.value + texts.size() - 1};
            MessageParser one{{part.round, part.wall_us, part.hash, before_, 1, texts.back()}};
            const auto& message = *one.next();
            auto line = json_line(part, message);
            bytes_ += line.size();
            messages_.push_back(
                {{"line", std::move(line)}, {"marks", marks_of(filter_.matches_in(message.payload().value_or("")))}});
        }
    }

    FolderSearch& folder_;
    const PageQuery& query_;
    MessageFilter filter_;
    Sequence before_;  ///< this message and all later ones have been searched
    nlohmann::ordered_json messages_ = nlohmann::ordered_json::array();
    std::size_t bytes_ = 0;  ///< the size of their lines
    std::vector<std::string> warnings_;
};

}  // namespace

Result<PageQuery> parse_page_query(std::string_view query) {
    PageQuery parsed;
    while (!query.empty()) {
        auto parameter = take_until('&', query);
        const auto name = take_until('=', parameter);
        const auto value = percent_decoded(parameter, ' ');
        if (!value || !set_parameter(parsed, name, *value)) {
            return failure(ErrorCode::malformed,
                           "the query has an invalid parameter; use text, sender and ignore_case, or a positive number "
                           "for since, until, before and limit");
        }
    }
    if (parsed.period.is_late(parsed.period.since))
        return failure(ErrorCode::malformed, "the period ends before it starts");
    ANEL_TRY(check_filter_limits(parsed.filter));
    return parsed;
}

ReadResult<nlohmann::ordered_json> search_backward(FolderSearch& folder, const PageQuery& query) {
    return BackwardSearch{folder, query}.run();
}

}  // namespace anel
