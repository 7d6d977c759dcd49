#include "programs/anel/send/follow/verdict.hpp"

namespace anel::command {

Classification classify(const MatchFacts& facts) {
    using enum Verdict;
    if (!facts.has_original) return {new_file, MatchRule::no_original};

    const bool is_longer = facts.length == Length::longer;
    if (is_longer ? facts.original_is_being_sent : facts.original_is_unsent) return {wait, MatchRule::original_first};
    if (is_longer && facts.original_may_have_rest) return {wait, MatchRule::partial_line};
    if (!is_longer && !facts.is_archive && facts.may_be_growing) return {wait, MatchRule::copy_in_progress};

    if (facts.contents_differ) return {new_file, MatchRule::different_contents};
    if (facts.original_is_continued) return {new_file, MatchRule::already_continued};

    // The contents match, but that alone proves nothing, because two runs of a job may print the same output.
    if (facts.has_same_path) {
        if (is_longer && facts.shares_many_lines) return {continuation, MatchRule::longer_replacement};
        if (!is_longer && (facts.has_same_mtime || facts.original_is_large)) return {duplicate, MatchRule::restored};
        return {new_file, MatchRule::rewritten};
    }

    const bool has_plain_original = facts.original_exists && !facts.original_is_archive;
    if (is_longer) {
        if (!facts.shares_many_lines && facts.resembles_another) return {new_file, MatchRule::shared_header};
        if (facts.original_is_finished) return {new_file, MatchRule::next_run};
        if (!has_plain_original) return {continuation, MatchRule::longer_copy};
        return {new_file, MatchRule::longer_than_original};
    }
    // A short `app.log.1` that starts like `app.log` is not necessarily a copy. The application may have just switched
    // to that file and written the same header.
    if (has_plain_original && facts.matches_pattern && !facts.is_archive && !facts.shares_many_lines)
        return {new_file, MatchRule::short_sibling};
    return {duplicate, MatchRule::copy};
}

}  // namespace anel::command
