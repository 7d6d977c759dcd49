#include "ring/services/status/status_page.hpp"

#include <fmt/format.h>

#include "common/try.hpp"
#include "ring/os/clock.hpp"
#include "ring/services/keys/key_files.hpp"
#include "ring/services/status/last_round.hpp"
#include "ring/services/status/page.hpp"
#include "ring/transport/metrics_asker.hpp"

namespace anel {
namespace {

/// How long a snapshot is cached. This is slightly shorter than the page's polling interval.
constexpr std::chrono::milliseconds picture_lasts{400};
/// A node that does not reply within this time is shown as not responding. Keep the timeout short, because health
/// checks are queued while we wait.
constexpr std::chrono::milliseconds answer_timeout_min{400};
constexpr std::chrono::seconds report_timeout{2};
constexpr std::size_t lines_shown = 15;

}  // namespace

StatusPage::StatusPage(const ProcessInfo& process, Mailbox<ReportRequest>& requests, zmq::context_t& context,
                       KeyPair key)
    : process_{process},
      requests_{requests},
      context_{context},
      key_{std::move(key)},
      ring_{process.settings.node.self, process.settings.nodes_expected,
            [&process](Sequence newest) { return read_last_round(process.settings.data, newest); }} {}

Result<void> StatusPage::start(RefusalLog& refusals) {
    const auto& settings = process_.settings;
    FileSystem files;
    const auto token = ANEL_TRY(page_token(files, settings.data));
    const auto local = settings.read_access == ReadAccess::open ? LocalAccess::all : LocalAccess::metrics;
    http_ = ANEL_TRY(PageServer::start(
        listening_hosts(settings.http_bind), settings.http_port, token, refusals,
        [this](std::string_view path) { return answer(path); }, local));
    return {};
}

std::optional<Report> StatusPage::ask_loop() {
    // If an earlier request timed out and is still unanswered, the main loop is stuck, so fail without waiting again.
    if (overdue_.valid() && overdue_.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
        return std::nullopt;
    ReportRequest request;
    auto report = request.get_future();
    requests_.put(std::move(request));
    if (report.wait_for(report_timeout) == std::future_status::ready) return report.get();
    overdue_ = std::move(report);
    return std::nullopt;
}

HttpResponse StatusPage::answer(std::string_view path) {
    if (path == "/") return {200, "text/html; charset=utf-8", std::string{page::html}};
    if (path == "/page.js") return {200, "text/javascript; charset=utf-8", std::string{page::script}};
    if (path == "/page.css") return {200, "text/css; charset=utf-8", std::string{page::style}};

    // All other paths query the main loop, so health checks fail if the loop is stuck.
    const auto report = ask_loop();
    if (!report) return plain_answer(503, "the node is not responding");
    if (path == "/status") return {200, "application/json", status_json(*report, process_) + "\n"};
    if (path == "/metrics") return {200, prometheus_content_type, metrics_text(*report, process_)};
    if (path == "/picture") return {200, "application/json", picture(*report) + "\n"};
    const auto state = state_of(report->node);
    const auto why = refuses_because(report->node.readiness);
    if (path == "/readyz" && why) return plain_answer(503, fmt::format("{}: {}", state, *why));
    if (path == "/readyz" || path == "/healthz") return plain_answer(200, state);
    return plain_answer(404, "not found; the paths are /, /status, /metrics, /healthz, /readyz and /picture");
}

const std::string& StatusPage::picture(const Report& own) {
    if (steady_now() < picture_until_) return picture_;
    const auto& settings = process_.settings;
    const auto asked_at = moment_now();
    auto others = own.living;
    others.erase(settings.node.self);
    auto documents =
        ask_metrics(context_, key_, others, metrics_timeout(answer_timeout_min, settings.node.timing.token_timeout));
    documents[settings.node.self] = metrics_json(own, process_);
    picture_ = ring_.draw(documents, read_output_tail(settings.data + "/output.txt", lines_shown), asked_at);
    picture_until_ = steady_now() + picture_lasts;
    return picture_;
}

}  // namespace anel
