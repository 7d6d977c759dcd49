// Everything that a node serves over HTTP: the status page, metrics and health checks.
//
// The page fetches `/picture` twice a second. Only then does this node ask the others for their metrics. All browsers
// share one picture, so many of them cost the ring hardly more than one.
#pragma once

#include <future>

#include "ring/services/status/page_server.hpp"
#include "ring/services/status/report_text.hpp"
#include "ring/services/status/ring_picture.hpp"

namespace anel {

class StatusPage {
public:
    /// @param requests  the main loop answers these   @param key  of this node, for asking the other nodes
    StatusPage(const ProcessInfo& process, Mailbox<ReportRequest>& requests, zmq::context_t& context, KeyPair key);
    StatusPage(const StatusPage&) = delete;
    StatusPage& operator=(const StatusPage&) = delete;

    /// Listens at the HTTP port of the settings. @param refusals  must outlive the page
    [[nodiscard]] Result<void> start(RefusalLog& refusals);

private:
    [[nodiscard]] HttpAnswer answer(std::string_view path);
    /// @return none if the main loop does not answer in time.
    [[nodiscard]] std::optional<Report> ask_loop();
    /// The last picture of the ring, or a new one if that is too old.
    [[nodiscard]] const std::string& picture(const Report& own);

    const ProcessInfo& process_;
    Mailbox<ReportRequest>& requests_;
    zmq::context_t& context_;
    KeyPair key_;
    std::future<Report> overdue_;  ///< a report that the loop did not send in time
    RingPicture ring_;
    std::string picture_;
    Instant picture_until_{};           ///< when `picture_` is too old
    std::unique_ptr<PageServer> http_;  ///< last: its thread uses all other members, and is the only one to do so
};

}  // namespace anel
