// A node's HTTP endpoints: the status page, metrics and health checks.
//
// The page polls `/picture`, a JSON snapshot of the ring, twice a second. The node queries its peers only to serve
// these requests. The snapshot is cached, so additional browsers add almost no load to the ring.
#pragma once

#include <future>

#include "programs/aneld/monitoring/report_text.hpp"
#include "programs/aneld/page/page_server.hpp"
#include "programs/aneld/page/ring_picture.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

class StatusPage {
public:
    /// @param requests  the mailbox for requesting reports from the main loop
    /// @param key  this node's key, used to query its peers
    StatusPage(const ProcessInfo& process, Mailbox<ReportRequest>& requests, zmq::context_t& context, KeyPair key);
    StatusPage(const StatusPage&) = delete;
    StatusPage& operator=(const StatusPage&) = delete;

    /// Starts listening on the configured HTTP port. `refusals` must outlive the page.
    /// Fails like http_token() or HttpServer::listen().
    Result<void> start(RefusalLog& refusals, SearchViewOptions search);

private:
    [[nodiscard]] HttpResponse answer(std::string_view path, MessageText text);
    /// Returns the static file at this path, if there is one.
    [[nodiscard]] std::optional<HttpResponse> static_file(std::string_view path) const;
    /// Requests a report from the main loop. Returns nullopt on timeout.
    [[nodiscard]] std::optional<Report> ask_loop();
    /// Returns the cached snapshot of the ring, refreshing it if it has expired.
    [[nodiscard]] const std::string& picture(const Report& own);

    const ProcessInfo& process_;
    Mailbox<ReportRequest>& requests_;
    zmq::context_t& context_;
    KeyPair key_;
    std::future<Report> overdue_;  ///< the pending result of a request that timed out
    RingPicture ring_;
    std::string picture_;
    Instant picture_until_{};           ///< when `picture_` expires
    std::unique_ptr<PageServer> http_;  ///< declared last, because its worker thread uses the members above
};

}  // namespace anel
