#include "ring/status/status_page.hpp"

#include <fmt/format.h>

#include "common/try.hpp"
#include "ring/daemon/clock.hpp"
#include "ring/ledger/key_files.hpp"
#include "ring/ledger/register_files.hpp"
#include "ring/status/page.hpp"
#include "ring/status/ring_picture.hpp"
#include "ring/transport/figures_asker.hpp"

namespace anel {
namespace {

constexpr std::chrono::milliseconds interval{500};
/// A running node answers much faster. One that does not answer in this time is shown as silent.
constexpr std::chrono::milliseconds answer_timeout{250};
constexpr std::chrono::seconds report_timeout{2};
constexpr std::size_t lines_shown = 15;

}  // namespace

Result<void> StatusPage::start(zmq::context_t& context, const KeyPair& key, RefusalLog& refusals) {
    const auto& settings = process_.settings;
    FileSystem files;
    const auto token = ANEL_TRY(page_token(files, settings.data));
    http_ = ANEL_TRY(HttpServer::start(listening_hosts(settings.http_bind), settings.http_port, token, refusals,
                                       pictures_, [this](std::string_view path) { return answer(path); }));
    drawer_ = std::thread{[this, &context, key] { draw_pictures(context, key); }};
    return {};
}

StatusPage::~StatusPage() {
    pictures_.close();
    if (drawer_.joinable()) drawer_.join();
}

std::optional<Report> StatusPage::ask_loop() {
    ReportRequest request;
    auto report = request.get_future();
    requests_.put(std::move(request));
    if (report.wait_for(report_timeout) != std::future_status::ready) return std::nullopt;
    return report.get();
}

HttpAnswer StatusPage::answer(std::string_view path) {
    if (path == "/") return {200, "text/html; charset=utf-8", std::string{page::html}};
    if (path == "/page.js") return {200, "text/javascript; charset=utf-8", std::string{page::script}};
    if (path == "/page.css") return {200, "text/css; charset=utf-8", std::string{page::style}};

    // Everything else needs an answer from the main loop, so a health check notices a loop that hangs.
    const auto report = ask_loop();
    if (!report) return plain_answer(503, "the node does not answer");
    if (path == "/status") return {200, "application/json", status_json(*report, process_) + "\n"};
    if (path == "/metrics") {
        return {200, "text/plain; version=0.0.4; charset=utf-8", metrics_text(*report, process_, pictures_.viewers())};
    }
    const auto state = state_of(report->node);
    const auto why = refuses_because(report->node.readiness);
    if (path == "/readyz" && why) return plain_answer(503, fmt::format("{}: {}", state, *why));
    if (path == "/readyz" || path == "/healthz") return plain_answer(200, state);
    return plain_answer(404, "not found; the paths are /, /status, /metrics, /healthz, /readyz and /events");
}

void StatusPage::draw_pictures(zmq::context_t& context, const KeyPair& key) {
    const auto& settings = process_.settings;
    const auto self = settings.node.self;
    RingPicture picture{self, settings.nodes_expected};
    const auto output = settings.data + "/output.txt";
    while (pictures_.wait_for_viewer()) {
        picture.forget_rates();
        FiguresAsker asker{context, key};
        auto nodes = RegisterFiles::open(settings.data);
        do {
            auto others = nodes ? nodes->look() : Registrations{};
            others.erase(self);
            auto documents = asker.ask(others, answer_timeout);
            const auto own = ask_loop();
            documents[self] = own ? figures_json(*own, process_) : "";
            auto drawn = picture.draw(documents, read_output_tail(output, lines_shown), moment_now());
            pictures_.publish(drawn.picture, std::move(drawn.point));
        } while (pictures_.wait_for_turn(interval));
    }
}

}  // namespace anel
