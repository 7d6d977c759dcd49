#include "ring/services/status/search_view.hpp"

#include <fmt/format.h>

#include "ring/services/status/report_text.hpp"
#include "ring/services/status/search_results.hpp"

namespace anel {
namespace {

/// Each waiting search occupies a connection, and health checks need some too.
constexpr std::size_t queued_searches_max = 8;

}  // namespace

void SearchView::search(const std::string& address, std::string_view query, Reply reply) {
    auto parsed = parse_page_query(query);
    if (!parsed) return reply(plain_answer(400, parsed.error().message()));
    if (thread_.queued() >= queued_searches_max) return reply(retry_later("this node is busy with other searches"));
    thread_.submit(
        fmt::format("address {} at the status page", address),
        [this, asked = std::move(*parsed), reply = std::move(reply)](FolderSearch& folder) {
            auto found = search_backward(folder, asked);
            if (!found)
                return reply(plain_answer(found.error().fault == ReadFault::malformed ? 400 : 500, found.error().text));
            if (const auto why = options_.why_stale(); !why.empty())
                (*found)["warnings"].push_back(fmt::format("this node may lack the newest messages, because {}", why));
            reply({200, "application/json", as_text(*found)});
        });
}

}  // namespace anel
