// Serves the status page's search view. Searches have their own thread, so they never delay a health check.
#pragma once

#include <mutex>
#include <set>

#include "common/http/message.hpp"
#include "programs/aneld/page/search_results.hpp"
#include "store/search/node_search.hpp"

namespace anel {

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
