// Serves the status page's search view. Searches have their own thread, so they never delay a health check.
#pragma once

#include <nlohmann/json.hpp>

#include <mutex>
#include <set>

#include "common/http/message.hpp"
#include "store/read/sequence_set.hpp"
#include "store/search/node_search.hpp"

namespace anel {

// Finds the messages for the status page's search view. The query and the response are private to the
// page (page/search.js), and may change in any release.

struct PageQuery {
    FilterOptions filter;
    bool is_phrase = false;        ///< the text is one pattern, not one for each word
    bool is_exact_sender = false;  ///< the ids below the sender's, such as orders/eu for orders, do not match
    Search period;
    Sequence before{UINT64_MAX};  ///< only earlier messages, newest first
    Sequence after;               ///< if not 0: only later messages instead, oldest first
    std::uint64_t limit = 1;      ///< the maximum number of messages in the response
    bool only_counts = false;     ///< return no messages, and ignore `limit`
    SequenceSet maybe_erased;
};

/// Parses the query of a URL. Fails with `malformed`, and a text for the person who is searching.
Result<PageQuery> parse_page_query(std::string_view query);

/// Runs one step of the search. Fails like FolderSearch::prepare() or FolderSearch::search(). The result has:
///
/// - `messages`: for each match, its `line` as `anel read --json` prints it, and `marks`, the matching byte ranges of
///   its payload;
/// - `count`: the number of matches;
/// - `hint`: why a search may have found nothing, in its last step;
/// - `erased`: those of `maybe_erased` that were erased, as text;
/// - `first`, `last`: the range of sequence numbers that the whole search covers;
/// - `before` or `after`: the value for the next step. The search is complete once it reaches `first` or `last`;
/// - `warnings`: the reasons why matches may be missing, by subject. Each replaces an earlier step's on that subject.
ReadResult<nlohmann::ordered_json> search_step(FolderSearch& folder, const PageQuery& query);

struct SearchViewOptions {
    std::filesystem::path folder;
    const std::atomic<Round>& known_durable;  ///< see FolderReader; must outlive the view
    /// Returns why the folder may be out of date, or an empty string. Called on the search thread.
    std::function<std::string_view()> why_stale;
};

/// Call the methods on the HTTP server's thread. The destructor waits for the step in progress.
class SearchView {
public:
    /// Receives the response, on any thread.
    using Reply = std::function<void(HttpResponse)>;

    explicit SearchView(SearchViewOptions options)
        : options_{std::move(options)}, thread_{options_.folder, options_.known_durable} {}

    /// Runs one step of a search.
    /// @param address  the peer's numeric address, for the log
    /// @param forwarded_for  the request's `X-Forwarded-For` header, which tells the visitors behind a proxy apart
    void search(const std::string& address, std::string_view forwarded_for, std::string_view query, Reply reply);

private:
    [[nodiscard]] HttpResponse run_step(FolderSearch& folder, const PageQuery& query) const;

    SearchViewOptions options_;
    std::mutex mutex_;                    ///< guards `waiting_`
    std::multiset<std::string> waiting_;  ///< the visitor of each step that has not started yet
    SearchThread thread_;                 ///< declared last, because it uses the other members
};

}  // namespace anel
