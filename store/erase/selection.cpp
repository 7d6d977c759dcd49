#include "store/erase/selection.hpp"

#include <algorithm>
#include <format>
#include <functional>

#include "common/os/clock.hpp"
#include "common/text/pieces.hpp"
#include "store/read/erased_list.hpp"
#include "store/search/node_search.hpp"

namespace anel {
namespace {

constexpr std::size_t joined_bytes_max = std::size_t{1} << 30U;

/// A retry may reach another gateway, whose client id differs only in its last part.
std::string_view sender_of_pieces(std::string_view client_id) {
    constexpr std::size_t digits = 8;
    const auto slash = client_id.rfind('/');
    const bool has_instance = slash != std::string_view::npos && client_id.size() - slash == digits + 1 &&
                              client_id.find_first_not_of("0123456789abcdef", slash + 1) == std::string_view::npos;
    return has_instance ? client_id.substr(0, slash) : client_id;
}

class Selector {
public:
    Selector(const std::filesystem::path& folder, const ErasureSelection& selection, const Progress& progress)
        : search_{folder}, selection_{selection}, progress_{progress} {}

    ReadResult<Selected> run() {
        ANEL_TRY(search_.prepare(selection_.filter));
        bounds_ = ANEL_TRY(search_.reader().find(selection_.period));
        selected_.end = bounds_.end;
        const auto all = SequenceSet::all().within(bounds_.oldest, bounds_.end);
        wanted_ = selection_.sequences.value_or(all).within(std::max(bounds_.first, bounds_.oldest), bounds_.last);
        MessageFilter loose{selection_.filter};
        loose.accept_mentions();
        ANEL_TRY(for_each_match(loose, wanted_, std::bind_front(&Selector::take_message, this)));

        // A line may match although none of its pieces does, and it may reach beyond the selected sequences or times.
        MessageFilter pieces{{.texts = {std::string{piece_mark_prefix}}}};
        const auto note_piece = [&](const RoundText&, const ParsedMessage&) { has_pieces_ = true; };
        if ((reads_payload_ && wanted_ == all) || !selection_.links.empty()) has_pieces_ = true;
        else if (reads_payload_ && !has_pieces_) ANEL_TRY(for_each_match(pieces, wanted_, note_piece));
        if (has_pieces_) ANEL_TRY(for_each_match(pieces, all, std::bind_front(&Selector::take_piece, this)));
        for (auto& [link, line] : unended_) broken_.push_back(std::move(line));
        for (const auto& line : broken_) {
            // It may be a part of a whole line that was sent twice, or that a backup has only begun to copy.
            const auto is_selected = [&](const LineLink& link) {
                return selected_.links.contains(link) || selection_.links.contains(link);
            };
            if (std::ranges::any_of(line.links, is_selected)) select(line);
            else judge(line);
        }
        return std::move(selected_);
    }

private:
    struct JoinedLine {
        SequenceSet pieces;
        std::string text;
        std::vector<LineLink> links;
        std::vector<std::string> senders;
        bool has_start = false;
        bool has_wanted_piece = false;  ///< by its sequence, time and client id
    };

    ReadResult<void> for_each_match(MessageFilter& filter, const SequenceSet& sequences,
                                    const std::function<void(const RoundText&, const ParsedMessage&)>& take) {
        constexpr std::size_t step_bytes = 4 << 20;
        constexpr std::uint64_t nearby = 1024;  // so that many short ranges are read together
        for (auto next = sequences.first_from({1}); next;) {
            progress_("searching", next->value, bounds_.last.value);
            const Sequence last = std::prev(sequences.ranges().upper_bound({next->value + nearby}))->second;
            const auto found = search_.search({.sequence = {next->value - 1}}, last, filter,
                                              {step_bytes, steady_now() + search_step_time});
            if (!found) {
                // Retention may be running.
                const Sequence oldest = ANEL_TRY(search_.reader().find({})).oldest;
                const Sequence resume = found.error().is_accepted_loss ? found.error().resume : oldest;
                if (resume <= *next) return std::unexpected{found.error()};
                next = sequences.first_from(resume);
                continue;
            }
            for (const auto& part : found->parts) {
                ANEL_TRY(for_each_message(part, [&](const ParsedMessage& message) {
                    if (sequences.contains(message.sequence)) take(part, message);
                }));
            }
            ANEL_TRY(check_joined_bytes(found->next.sequence));
            next = sequences.first_from(found->next.sequence.next());
        }
        return {};
    }

    [[nodiscard]] ReadResult<void> check_joined_bytes(Sequence reached) const {
        if (joined_bytes_ <= joined_bytes_max) return {};
        return read_failure(ReadFault::unreadable,
                            std::format("before sequence {}, more than {} MiB of a line are stored in pieces, which is "
                                        "too long to be matched; erase that line with only --sequence first",
                                        reached.next().value, joined_bytes_max >> 20U));
    }

    [[nodiscard]] bool is_in_period(const RoundText& round) const {
        return !selection_.period.is_early(round.wall_us) && !selection_.period.is_late(round.wall_us);
    }

    void take_message(const RoundText& round, const ParsedMessage& message) {
        if (!is_in_period(round)) return;
        const auto payload = message.payload().value_or("");
        if (parse_piece(payload)) {
            has_pieces_ = true;
        } else if (!filter_.passes_payload(payload)) {
            if (!erasure_in(message)) ++selected_.mentions[filter_.mentions_in(payload)];
        } else if (erasure_in(message)) {
            selected_.records.add(message.sequence);
        } else {
            selected_.messages.add(message.sequence);
            if (message.client) selected_.senders.emplace(message.client->client_id);
        }
    }

    void take_piece(const RoundText& round, const ParsedMessage& message) {
        const auto piece = parse_piece(message.payload().value_or(""));
        if (!piece || !message.client) return;
        const std::string sender{sender_of_pieces(message.client->client_id)};
        JoinedLine line;
        line.has_start = piece->before.empty();
        if (const auto begun = unended_.find({sender, std::string{piece->before}}); begun != unended_.end())
            line = std::move(unended_.extract(begun).mapped());
        else if (!line.has_start) line.links.emplace_back(sender, piece->before);
        line.pieces.add(message.sequence);
        line.senders.emplace_back(message.client->client_id);
        line.has_wanted_piece = line.has_wanted_piece || (wanted_.contains(message.sequence) && is_in_period(round) &&
                                                          filter_.passes_envelope(message));
        if (reads_payload_) {
            line.text += piece->text;
            joined_bytes_ += piece->text.size();
        }
        if (!piece->after.empty()) {
            const LineLink link = line.links.emplace_back(sender, piece->after);
            unended_.emplace(link, std::move(line));
        } else if (line.has_start) {
            joined_bytes_ -= line.text.size();
            judge(line);
        } else {
            broken_.push_back(std::move(line));
        }
    }

    void judge(const JoinedLine& line) {
        if (!line.has_wanted_piece) return;
        if (filter_.passes_payload(line.text)) return select(line);
        if (auto values = filter_.mentions_in(line.text); !values.empty()) ++selected_.mentions[std::move(values)];
    }

    void select(const JoinedLine& line) {
        selected_.messages.add(line.pieces);
        selected_.senders.insert(line.senders.begin(), line.senders.end());
        selected_.links.insert(line.links.begin(), line.links.end());
    }

    FolderSearch search_;
    const ErasureSelection& selection_;
    const Progress& progress_;
    MessageFilter filter_{selection_.filter};
    bool reads_payload_ = filter_.reads_payload();
    Bounds bounds_;
    SequenceSet wanted_;
    bool has_pieces_ = false;
    std::multimap<LineLink, JoinedLine> unended_;  ///< by the link that their next piece has
    std::vector<JoinedLine> broken_;               ///< those whose beginning or end is missing
    std::size_t joined_bytes_ = 0;                 ///< the text of both
    Selected selected_;
};

}  // namespace

ReadResult<Selected> select_to_erase(const std::filesystem::path& folder, const ErasureSelection& selection,
                                     const Progress& progress) {
    return Selector{folder, selection, progress}.run();
}

}  // namespace anel
