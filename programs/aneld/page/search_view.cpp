#include "programs/aneld/page/search_view.hpp"

#include <algorithm>
#include <format>

#include "programs/aneld/monitoring/report_text.hpp"

namespace anel {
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
