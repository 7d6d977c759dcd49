#include "ring/tools/send/follow/match.hpp"

#include <algorithm>
#include <ranges>
#include <tuple>

namespace anel::command {
namespace {

/// Different files may begin with the same header or banner, if it is no longer than this.
constexpr std::uint64_t banner_bytes_max = 64 * 1024;
/// Most are shorter than this. If two different files have more in common, one may be an edited copy of the other.
constexpr std::uint64_t usual_banner_bytes = 4096;
/// So many longer files are read to see whether the file is a copy of one of them.
constexpr int comparisons_max = 16;
/// Where the times of two files do not tell which is the copy, only so few lines count as a header.
constexpr std::uint64_t header_lines_max = 8;

class Matcher {
public:
    Matcher(const OpenFile& file, const LogFiles& files, const SendState& state)
        : file_{file}, files_{files}, state_{state} {}

    Result<Match> run() {
        ANEL_TRY(find_alike());
        if (alike_.empty() && !file_.is_archive) return as_fresh();
        auto reader = ANEL_TRY(files_.text_of(file_));
        ANEL_TRY(find_longest_beginning(reader));
        whole_ = reader.position();
        if (reader.is_partial_archive()) {
            const auto is_open = [&](std::uint64_t key) { return files_.find_open(key) != nullptr; };
            const auto open = std::ranges::find_if(alike_, is_open);
            return as(Match::partial_archive, open == alike_.end() || match_.fingerprint.marks.empty() ? 0 : *open);
        }
        if (best_ == 0 || whole_.bytes > match_.sent.bytes) {
            if (const auto longer = ANEL_TRY(find_longer(reader))) return as_beginning_of(longer);
        }
        // The original of such a copy may be gone by now.
        const auto is_equal = [&](std::uint64_t key) { return entry(key).counted.bytes == whole_.bytes; };
        if (const auto equal = std::ranges::find_if(copies_, is_equal);
            equal != copies_.end() && whole_.bytes > match_.sent.bytes)
            return as_beginning_of(*equal);
        if (best_ == 0) return as_fresh();
        if (whole_.bytes > match_.sent.bytes) return as_longer_than(best_);
        match_.reader = std::move(reader);
        return as_equal_to(best_);
    }

private:
    [[nodiscard]] const FileEntry& entry(std::uint64_t key) const { return state_.files.at(key); }
    [[nodiscard]] bool is_live() const { return file_.file.role == Role::live; }

    /// The entries whose fingerprints agree with the file's, the newest first.
    Result<void> find_alike() {
        auto reader = ANEL_TRY(files_.text_of(file_));
        ANEL_TRY(reader.fill());
        const std::string beginning{reader.rest().substr(0, 256 * 1024)};
        // Random bytes have about 100 of these in a KiB.
        const auto is_control = [](char byte) {
            return (byte > '\0' && byte < '\t') || (byte > '\r' && byte < ' ' && byte != '\x1b');
        };
        match_.is_binary = std::ranges::count_if(std::string_view{beginning}.substr(0, 1024), is_control) >= 40;
        ANEL_TRY(reader.pass_lines(Fingerprint::lines_max));
        match_.fingerprint = reader.fingerprint();
        const auto name = escaped_for_state(file_.name());
        for (const auto& [key, other] : state_.files.all() | std::views::reverse) {
            if (!other.has_position() || (other.is_skipped && is_live())) continue;
            if (match_.fingerprint.agrees_with(other.fingerprint)) alike_.push_back(key);
            const bool is_replaced = other.name == name && !other.finished && !other.is_loss_settled &&
                                     !other.is_copy && files_.find_present(key) == nullptr;
            if (is_replaced && shares_a_line(key, beginning)) edited_ = key;
        }
        return {};
    }

    /// Whether the file has the first or the last line that was sent of this one, as after `sed -i` or `tail`.
    [[nodiscard]] bool shares_a_line(std::uint64_t key, std::string_view beginning) const {
        if (!match_.fingerprint.marks.empty() && match_.fingerprint.up_to(1) == entry(key).fingerprint.up_to(1))
            return true;
        const std::string_view tail = files_.recent_text_of(key).tail;
        return tail.size() > 2 &&
               beginning.find(tail.substr(tail.rfind(tail.back(), tail.size() - 2) + 1)) != tail.npos;
    }

    /// Reads the file to its end, and compares its hash at the position of each entry.
    Result<void> find_longest_beginning(LineReader& reader) {
        auto keys = alike_;
        std::ranges::stable_sort(keys, {}, [&](std::uint64_t key) { return entry(key).counted.bytes; });
        for (const auto key : keys) {
            const auto& other = entry(key);
            if (other.begun_messages > 0) {
                auto own = ANEL_TRY(files_.text_of(file_));
                if (ANEL_TRY(own.pass_counted(other))) consider(key, own.position());
            } else if (ANEL_TRY(reader.pass_bytes(other.counted.bytes))) {
                if (reader.position().hash == other.counted.hash) consider(key, reader.position());
                else if (other.counted.bytes > usual_banner_bytes) edited_ = key;
            }
        }
        ANEL_TRY(reader.pass_bytes(UINT64_MAX));
        return {};
    }

    /// Of entries with the same text, one whose file has just gone is the most likely to be continued. A copy is never
    /// continued: its text may be a header, or half a line, of any file.
    void consider(std::uint64_t key, const Prefix& position) {
        if (entry(key).is_copy) return copies_.push_back(key);
        if (position.lines > 1) match_.contained.push_back(key);
        const auto rank = [&](std::uint64_t one, const Prefix& sent) {
            const auto& other = entry(one);
            const bool is_missed = !other.finished && !other.is_loss_settled && files_.find_present(one) == nullptr;
            return std::tuple{sent.bytes, is_missed, other.seen_bytes > other.counted.bytes};
        };
        if (best_ != 0 && rank(key, position) <= rank(best_, match_.sent)) return;
        best_ = key;
        match_.sent = position;
    }

    /// Whether the twin's file is still there, or an archive of it.
    [[nodiscard]] bool is_there(std::uint64_t twin) const {
        return files_.find_present(twin) != nullptr || std::ranges::any_of(state_.files.all(), [&](const auto& one) {
                   const auto& [key, other] = one;
                   return key != file_.key && other.is_copy && other.is_archive &&
                          other.created_ns == entry(twin).created_ns && other.counted == entry(twin).counted &&
                          entry(twin).seen_bytes <= other.counted.bytes && files_.find_listed(key) != nullptr;
               });
    }

    /// An entry of which more was sent than the file has, and which begins with all of it; 0: none.
    /// @param reader  at the end of the file
    Result<std::uint64_t> find_longer(const LineReader& reader) {
        int comparisons = 0;
        std::uint64_t unreadable = 0;
        for (const auto key : alike_) {
            const auto& other = entry(key);
            if (key == file_.key || std::max(other.counted.bytes, other.begun.end.bytes) <= whole_.bytes) continue;
            const auto own = match_.fingerprint.marks.size();
            const bool ends_at_mark =
                own > 0 && match_.fingerprint.marks.back() == static_cast<std::uint32_t>(whole_.hash);
            if (ends_at_mark && own <= other.fingerprint.up_to(other.counted.lines).marks.size()) return key;
            // After `copytruncate`, the copy lacks the last lines that we have read, and the original has none.
            if (const std::string_view tail = files_.recent_text_of(key).tail;
                other.counted.bytes - whole_.bytes <= tail.size()) {
                if (reader.hash_with(tail.substr(tail.size() - (other.counted.bytes - whole_.bytes))) ==
                    other.counted.hash)
                    return key;
                continue;
            }
            if (comparisons == comparisons_max) break;
            auto text = files_.text_of(key).value_or(std::nullopt);
            if (!text) {
                if (ANEL_TRY(has_earlier_position_of(key))) return key;
                if (unreadable == 0 && own > 0) unreadable = key;
                continue;
            }
            ++comparisons;
            const auto common = ANEL_TRY(common_bytes(*text));
            if (common == whole_.bytes) return key;
            if (common > usual_banner_bytes) edited_ = key;
        }
        // If other files have the same fingerprint and are no copies, it is only that of their banner.
        if (comparisons == 0) match_.unclear_twin = unreadable;
        return 0;
    }

    /// Whether the file has all of this one's text up to the last batch that ends inside it. That is more than any banner.
    Result<bool> has_earlier_position_of(std::uint64_t key) const {
        const auto& earlier = files_.recent_text_of(key).earlier;
        const auto after = std::ranges::upper_bound(earlier, whole_.bytes, {}, &Prefix::bytes);
        if (after == earlier.begin()) return false;
        auto own = ANEL_TRY(files_.text_of(file_));
        return own.pass_counted({.counted = *std::prev(after)});
    }

    Result<std::uint64_t> common_bytes(LineReader& other) const {
        auto own = ANEL_TRY(files_.text_of(file_));
        ANEL_TRY(own.pass_common(other));
        return own.position().bytes;
    }

    /// Whether the text that the two have in common may be no more than a header. An original is never younger than
    /// its copy, so only the later file can be a new one.
    [[nodiscard]] bool may_only_begin_alike(std::uint64_t twin) const {
        const auto* there = files_.find_present(twin);
        const bool are_two_logs = is_live() && there != nullptr && there->role == Role::live;
        return match_.sent.bytes <= banner_bytes_max &&
               (are_two_logs || file_.file.created_ns > entry(twin).created_ns);
    }

    /// Whether the twin was there and complete when the file was made. A copy would then have all of it.
    [[nodiscard]] bool came_after(std::uint64_t twin) const {
        const auto* there = files_.find_present(twin);
        if (there == nullptr || file_.is_archive || file_.is_removed() || !may_only_begin_alike(twin)) return false;
        if (whole_.bytes > usual_banner_bytes) return false;
        // The time of an archive does not say when its text was complete.
        return entry(twin).is_archive ? whole_.lines <= header_lines_max
                                      : file_.file.created_ns > there->stamp.written_ns;
    }

    Match as_beginning_of(std::uint64_t twin) {
        match_.sent = whole_;
        match_.unclear_twin = 0;
        if (twin == file_.key) return as(Match::copy, twin);
        // The writer has begun this file in the place of the twin, which is still there.
        if (is_live() && may_only_begin_alike(twin) && is_there(twin)) return as(Match::fresh, 0);
        match_.may_be_new = came_after(twin);
        return as(Match::copy, twin);
    }

    Match as_equal_to(std::uint64_t twin) {
        const auto& other = entry(twin);
        const bool is_short = whole_.lines <= header_lines_max;
        const bool is_new_live_file = is_live() && (is_there(twin) || other.is_header) && may_only_begin_alike(twin);
        // One file does not become two archives. So this may be a job that writes the same few lines each time.
        const bool is_second_archive =
            file_.is_archive && is_short && is_there(twin) && (other.is_archive || !files_.find_present(twin));
        if (is_new_live_file || is_second_archive) {
            match_.twin_is_header = is_short;
            return as(Match::fresh, twin);
        }
        const bool is_original = (!is_there(twin) && (file_.is_archive || !other.is_header)) || is_live() ||
                                 file_.file.created_ns < other.created_ns;
        // If the twin had more, the file that has that too may be yet to come.
        if (is_original && whole_.bytes >= other.seen_bytes && !file_.is_removed()) return as(Match::continues, twin);
        match_.may_be_new = whole_.lines <= 1 && came_after(twin);
        return as(Match::copy, twin);
    }

    /// The file has all that was sent of the twin, and more. The twin may have that too.
    Result<Match> as_longer_than(std::uint64_t twin) {
        auto text = files_.text_of(twin);
        if (text && *text) {
            const auto common = ANEL_TRY(common_bytes(**text));
            if (common == whole_.bytes) return as(Match::copy, twin);
            if (common < match_.sent.bytes) match_.unclear_twin = twin;  // it has just been overwritten
            else if (!(*text)->rest().empty()) return common > usual_banner_bytes ? as(Match::fresh, twin) : as_fresh();
        } else if (!text) {
            match_.unclear_twin = twin;
        }
        // A longer copy replaces its original. If that is still there, or was rotated long ago, this is another file.
        const bool was_rotated = entry(twin).is_header || (entry(twin).finished && !file_.is_archive &&
                                                           entry(twin).name != escaped_for_state(file_.name()));
        // But a copy that somebody has put aside says nothing of a rotation.
        const auto* there = files_.find_present(twin);
        const bool is_dated_copy =
            there != nullptr && !entry(twin).is_archive && there->created_ns > entry(twin).created_ns;
        const bool is_short = match_.sent.lines <= header_lines_max;
        const bool is_another =
            may_only_begin_alike(twin) && (is_there(twin) || was_rotated) && (is_short || !is_dated_copy);
        match_.twin_is_header = is_another && is_short;
        return as(is_another ? Match::fresh : Match::continues, twin);
    }

    Match as_fresh() { return as(Match::fresh, match_.unclear_twin != 0 ? match_.unclear_twin : edited_); }

    Match as(Match::Kind kind, std::uint64_t twin) {
        match_.kind = kind;
        match_.twin = twin;
        if (kind == Match::fresh) match_.sent = {};
        match_.has_unsent = whole_.bytes > match_.sent.bytes;
        if (kind != Match::continues) match_.reader.reset();
        return std::move(match_);
    }

    const OpenFile& file_;
    const LogFiles& files_;
    const SendState& state_;
    Match match_;
    std::vector<std::uint64_t> alike_;
    std::vector<std::uint64_t> copies_;  ///< those of `alike_` that are copies, and with which the file begins
    Prefix whole_;
    std::uint64_t best_ = 0;    ///< the entry whose position is `match_.sent`
    std::uint64_t edited_ = 0;  ///< an entry with which the file has lines in common, although it is no copy
};

}  // namespace

Result<Match> match_file(const OpenFile& file, const LogFiles& files, const SendState& state) {
    return Matcher{file, files, state}.run();
}

}  // namespace anel::command
