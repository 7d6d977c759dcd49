// Finds the messages for the status page's search view, newest first. The query and the response are private to the
// page (page/search.js), and may change in any release.
#pragma once

#include <nlohmann/json.hpp>

#include "ring/services/reading/node_search.hpp"

namespace anel {

struct PageQuery {
    FilterOptions filter;
    Search period;
    Sequence before{UINT64_MAX};  ///< only earlier messages
    std::uint64_t limit = 1;      ///< the maximum number of messages in the response
};

/// Parses the query of a URL. Fails with `malformed`, and a text for the person who is searching.
[[nodiscard]] Result<PageQuery> parse_page_query(std::string_view query);

/// Runs one step of the search. Fails if the folder cannot be read, or the filter cannot be applied. The result has:
///
/// - `messages`: for each match, its `line` as `anel read --json` prints it, and `marks`, the matching byte ranges of
///   its payload;
/// - `first`, `last`: the range of sequence numbers that the whole search covers;
/// - `before`: the value for the next step. The search is complete once it is no greater than `first`;
/// - `warnings`: the reasons why matches may be missing.
[[nodiscard]] ReadResult<nlohmann::ordered_json> search_backward(FolderSearch& folder, const PageQuery& query);

}  // namespace anel
