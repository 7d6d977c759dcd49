// Everything that a node serves over HTTP: the status page, metrics and health checks.
//
// While a browser shows the page, a thread asks every node for its figures and publishes a picture of the ring.
// Otherwise that thread sleeps and has no connections.
#pragma once

#include <thread>

#include "ring/status/http_server.hpp"
#include "ring/status/report_text.hpp"

namespace anel {

class StatusPage {
public:
    /// @param requests  the main loop answers these
    StatusPage(const ProcessInfo& process, Mailbox<ReportRequest>& requests) : process_{process}, requests_{requests} {}
    StatusPage(const StatusPage&) = delete;
    StatusPage& operator=(const StatusPage&) = delete;
    ~StatusPage();

    /// Listens at the HTTP port of the settings. @param key  of this node, for asking the other nodes
    /// @param refusals  must outlive the page
    [[nodiscard]] Result<void> start(zmq::context_t& context, const KeyPair& key, RefusalLog& refusals);

private:
    /// Browsers that may show the page at the same time. Each of them occupies a thread of the HTTP server.
    static constexpr std::size_t viewers_max = 8;

    /// @return none if the main loop does not answer in time.
    [[nodiscard]] std::optional<Report> ask_loop();
    [[nodiscard]] HttpAnswer answer(std::string_view path);
    void draw_pictures(zmq::context_t& context, const KeyPair& key);

    const ProcessInfo& process_;
    Mailbox<ReportRequest>& requests_;
    PictureStream pictures_{viewers_max};
    std::unique_ptr<HttpServer> http_;
    std::thread drawer_;
};

}  // namespace anel
