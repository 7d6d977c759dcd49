// Finds the messages for the status page's search view. The query and the response are private to the
// page (page/search.js), and may change in any release.
#pragma once

#include <nlohmann/json.hpp>

#include "store/search/node_search.hpp"

namespace anel {

struct PageQuery {
    FilterOptions filter;
    bool is_phrase = false;        ///< the text is one pattern, not one for each word
    bool is_exact_sender = false;  ///< the ids below the sender's, such as orders/eu for orders, do not match
    Search period;
    Sequence before{UINT64_MAX};  ///< only earlier messages, newest first
    Sequence after;               ///< if not 0: only later messages instead, oldest first
    std::uint64_t limit = 1;      ///< the maximum number of messages in the response
};

/// Parses the query of a URL. Fails with `malformed`, and a text for the person who is searching.
Result<PageQuery> parse_page_query(std::string_view query);

/// Runs one step of the search. Fails like FolderSearch::prepare() or FolderSearch::search(). The result has:
///
/// - `messages`: for each match, its `line` as `anel read --json` prints it, and `marks`, the matching byte ranges of
///   its payload;
/// - `first`, `last`: the range of sequence numbers that the whole search covers;
/// - `before` or `after`: the value for the next step. The search is complete once it reaches `first` or `last`;
/// - `warnings`: the reasons why matches may be missing, by subject. Each replaces an earlier step's on that subject.
ReadResult<nlohmann::ordered_json> search_step(FolderSearch& folder, const PageQuery& query);

}  // namespace anel
