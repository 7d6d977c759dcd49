#include "programs/aneld/page/search_view.hpp"

#include <algorithm>
#include <format>
#include <set>

#include "common/http/url.hpp"
#include "common/os/clock.hpp"
#include "common/protocol/feed_protocol.hpp"
#include "common/reading/field_names.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"
#include "common/text/utc_time.hpp"
#include "programs/aneld/monitoring/report_text.hpp"
#include "store/read/erased_list.hpp"
#include "store/search/no_match.hpp"

namespace anel {
namespace {

constexpr std::size_t marks_max = 100;

std::vector<std::string> distinct_words(std::string_view text) {
    std::set<std::string_view> words;
    while (!text.empty()) words.insert(take_until(' ', text));
    words.erase("");
    return {words.begin(), words.end()};
}

/// Returns false if the parameter is unknown, or its value is invalid.
bool set_parameter(PageQuery& query, std::string_view name, const std::string& value) {
    const auto number = parse_number<std::int64_t>(value).value_or(0);
    if (name == "text") query.filter.texts = {value};
    else if (name == "exclude") query.filter.excluded_texts = distinct_words(value);
    else if (name == "sender") query.filter.clients = {value};
    else if (name == "exact_sender") query.is_exact_sender = true;
    else if (name == "phrase") query.is_phrase = true;
    else if (name == "whole_words") query.filter.whole_words = true;
    else if (name == "ignore_case") query.filter.ignores_case = true;
    else if (name == "count") query.only_counts = true;
    else if (name == "zone" && TimeZone::parse(value)) query.filter.zone = *TimeZone::parse(value);
    else if (name == "erased" && SequenceSet::parse(value)) query.maybe_erased = *SequenceSet::parse(value);
    else if (name == "since" && number > 0) query.period.since = number;
    else if (name == "until" && number > 0) query.period.until = number;
    else if (name == "before" && number > 0) query.before = {static_cast<std::uint64_t>(number)};
    else if (name == "after" && number > 0) query.after = {static_cast<std::uint64_t>(number)};
    else if (name == "limit" && number > 0) query.limit = static_cast<std::uint64_t>(number);
    else return false;
    return true;
}

std::string json_line(const RoundText& round, const ParsedMessage& message) {
    if (message.client) return std::string{message.text};
    auto line = std::format(R"({{"sequence":{},"round":{},"time":"{}","node":{},)", message.sequence.value,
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

class SearchStep {
public:
    SearchStep(FolderSearch& folder, const PageQuery& query) : folder_{folder}, query_{query}, filter_{query.filter} {}

    ReadResult<nlohmann::ordered_json> run() {
        ANEL_TRY(folder_.prepare(query_.filter));
        const auto bounds = ANEL_TRY(folder_.reader().find(query_.period));
        const Sequence first = std::max(bounds.first, bounds.oldest);
        if (query_.period != Search{} && bounds.first < bounds.oldest && bounds.first <= bounds.last)
            warnings_["start"] = std::format("the log starts at sequence {}; older messages were removed", first.value);
        const bool is_forward = query_.after != Sequence{};
        const Sequence next =
            ANEL_TRY(is_forward ? search_forward(first, bounds.last) : search_backward(first, bounds.last));
        const bool is_empty_end = count_ == 0 && !is_forward && next <= first && !query_.only_counts;
        const auto hint =
            is_empty_end ? why_no_match(query_.filter, {bounds.oldest, bounds.last}, folder_.reader(), TypedIn::page)
                         : "";
        auto erased = query_.maybe_erased;
        if (!erased.empty()) erased = erased.also_in(ANEL_TRY(read_erased(folder_.reader().folders())));
        return nlohmann::ordered_json{{"messages", std::move(messages_)},
                                      {"count", count_},
                                      {"hint", hint},
                                      {"erased", erased.empty() ? "" : erased.text()},
                                      {"first", first.value},
                                      {"last", bounds.last.value},
                                      {is_forward ? "after" : "before", next.value},
                                      {"warnings", warnings_}};
    }

private:
    /// Returns the last message that was searched.
    ReadResult<Sequence> search_forward(Sequence first, Sequence last) {
        const Cursor cursor{.sequence = std::max(query_.after, Sequence{first.value - 1})};
        if (cursor.sequence >= last) return last;
        const auto found = ANEL_TRY(matches_after(cursor, last, {limits::feed_answer_bytes_max, deadline_}));
        for (const auto& part : found.parts) {
            for (const auto& message : messages_of(part)) {
                add(message);
                if (is_full()) return message.first;
            }
        }
        return found.next.sequence;
    }

    /// Messages can only be read forward, so this searches one window after another, from the newest to the oldest.
    /// Returns the oldest message that was searched.
    ReadResult<Sequence> search_backward(Sequence first, Sequence last) {
        before_ = std::min(query_.before, last.next());
        // Start with a small window, because a frequent text fills the response from the last few rounds.
        for (auto bytes = search_chunk_bytes / 16; before_ > first && !is_full();
             bytes = std::min(2 * bytes, search_chunk_bytes)) {
            const Sequence start = ANEL_TRY(window_start(first, bytes));
            ANEL_TRY(search_window(start));
            if (steady_now() >= deadline_) break;
        }
        return before_;
    }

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
            auto found = ANEL_TRY(matches_after(cursor, last, {}));
            cursor = lists.emplace_back(std::move(found)).next;
        }
        for (auto list = lists.rbegin(); list != lists.rend(); ++list) {
            for (auto part = list->parts.rbegin(); part != list->parts.rend(); ++part) {
                for (auto messages = messages_of(*part); !messages.empty(); messages.pop_back()) {
                    add(messages.back());
                    before_ = messages.back().first;
                    if (is_full()) return {};
                }
            }
        }
        before_ = first;
        return {};
    }

    /// Like FolderSearch::search(), but skips a gap with a warning.
    ReadResult<MatchList> matches_after(const Cursor& cursor, Sequence last, const ScanLimits& scan) {
        auto found = folder_.search(cursor, last, filter_, scan);
        if (found && found->end < last) return read_failure(ReadFault::unreadable, "the ledger has changed");
        if (found || found.error().resume <= cursor.sequence.next()) return found;
        // Each window meets a long gap anew. Its end stays the same, and the last window knows where it begins.
        warnings_[std::format("gap before {}", found.error().resume.value)] = found.error().text;
        return MatchList{{.sequence = {found.error().resume.value - 1}}, last};
    }

    /// Splits a part into single messages. Returns none if it is outside the period, or malformed.
    std::vector<RoundText> messages_of(const RoundText& part) {
        if (query_.period.is_early(part.wall_us) || query_.period.is_late(part.wall_us)) return {};
        std::vector<RoundText> messages;
        MessageParser parser{part};
        while (const auto* one = parser.next())
            messages.push_back({part.round, part.wall_us, part.hash, one->sequence, 1, one->text});
        if (parser.is_whole()) return messages;
        warnings_[std::format("round {}", part.round.value)] = not_messages(part).text;
        return {};
    }

    void add(const RoundText& single) {
        ++count_;
        if (query_.only_counts) return;
        MessageParser parser{single};
        const auto& message = *parser.next();
        auto line = json_line(single, message);
        bytes_ += line.size();
        messages_.push_back(
            {{"line", std::move(line)}, {"marks", marks_of(filter_.matches_in(message.payload().value_or("")))}});
    }

    FolderSearch& folder_;
    const PageQuery& query_;
    MessageFilter filter_;
    Instant deadline_ = steady_now() + search_step_time;
    Sequence before_;  ///< this message and all later ones have been searched
    nlohmann::ordered_json messages_ = nlohmann::ordered_json::array();
    std::size_t bytes_ = 0;  ///< the size of their lines
    std::uint64_t count_ = 0;
    nlohmann::ordered_json warnings_ = nlohmann::ordered_json::object();
};

}  // namespace

Result<PageQuery> parse_page_query(std::string_view query) {
    PageQuery parsed;
    for (const auto& [text, name, value] : parameters_of(query)) {
        if (value && name == "where") {
            ANEL_TRY(add_condition(parsed.filter, *value));
        } else if (!value || !set_parameter(parsed, name, *value)) {
            return failure(ErrorCode::malformed,
                           "the query has an invalid parameter; use text, exclude, sender, exact_sender, where, "
                           "phrase, whole_words and "
                           "ignore_case, or a positive number for since, until, before, after and limit");
        }
    }
    if (parsed.period.is_late(parsed.period.since))
        return failure(ErrorCode::malformed, "the period ends before it starts");
    ANEL_TRY(check_filter_limits(parsed.filter));
    if (const auto& senders = parsed.filter.clients; parsed.is_exact_sender && !senders.empty())
        parsed.filter.excluded_clients = {senders.front() + (senders.front().ends_with('/') ? "?*" : "/*")};
    // Split the text after the check, because a pasted line can have many words. The first missing one ends a comparison.
    if (auto& texts = parsed.filter.texts; !texts.empty() && !parsed.is_phrase) texts = distinct_words(texts.front());
    parsed.filter.unicode_words = knows_unicode();
    return parsed;
}

ReadResult<nlohmann::ordered_json> search_step(FolderSearch& folder, const PageQuery& query) {
    return SearchStep{folder, query}.run();
}

namespace {

/// Each waiting search occupies a connection, and health checks need some too.
constexpr std::size_t queued_searches_max = 24;
constexpr std::size_t queued_searches_per_visitor_max = 3;
/// A peer that is no proxy can invent any number of visitors.
constexpr std::ptrdiff_t queued_searches_per_address_max = queued_searches_max / 2;

}  // namespace

void SearchView::search(const std::string& address, std::string_view forwarded_for, std::string_view query,
                        Reply reply) {
    auto parsed = parse_page_query(query);
    if (!parsed) return reply(plain_answer(400, parsed.error().message()));
    // Only the last address was added by the proxy. The visitor can choose the others.
    const auto visitor = std::format("{} {}", address, forwarded_for.substr(forwarded_for.rfind(',') + 1));
    const std::scoped_lock lock{mutex_};
    const auto is_from_peer = [&](const std::string& one) { return one.starts_with(address + ' '); };
    if (thread_.queued() >= queued_searches_max ||
        std::ranges::count_if(waiting_, is_from_peer) >= queued_searches_per_address_max ||
        waiting_.count(visitor) >= queued_searches_per_visitor_max)
        return reply(retry_later("this node is busy with other searches"));
    thread_.submit(std::format("address {} at the status page", address),
                   [this, entry = waiting_.insert(visitor), asked = std::move(*parsed),
                    reply = std::move(reply)](FolderSearch& folder) {
                       {
                           const std::scoped_lock starting{mutex_};
                           waiting_.erase(entry);
                       }
                       reply(run_step(folder, asked));
                   });
}

HttpResponse SearchView::run_step(FolderSearch& folder, const PageQuery& query) const {
    auto found = search_step(folder, query);
    if (!found) return plain_answer(found.error().fault == ReadFault::malformed ? 400 : 500, found.error().text);
    if (const auto why = options_.why_stale(); !why.empty())
        (*found)["warnings"]["stale"] = std::format("this node may lack the newest messages, because {}", why);
    return {200, "application/json", as_text(*found)};
}

}  // namespace anel
