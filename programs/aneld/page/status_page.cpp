#include "programs/aneld/page/status_page.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <format>
#include <map>
#include <string>

#include "anel/ids.hpp"
#include "common/base/try.hpp"
#include "common/os/clock.hpp"
#include "common/text/lines.hpp"
#include "programs/aneld/page/output_tail.hpp"
#include "programs/aneld/page/page.hpp"
#include "ring/transport/metrics_asker.hpp"
#include "store/keys/key_files.hpp"
#include "store/read/folder_reader.hpp"

namespace anel {
namespace {

// Reads a round for the status page: the last one with messages, or the one that the user has stepped to.

enum class RoundLines { omitted, included };

using Json = nlohmann::ordered_json;

constexpr std::size_t messages_shown = 10;
constexpr std::size_t round_lines_shown = 100;

Json message_json(const ParsedMessage& message) {
    Json json{{"sequence", message.sequence.value},
              {"node", message.node.value},
              {"text", truncated_for_page(message.payload().value_or(""))}};
    // The timestamp is sent as a string, because JavaScript rounds large integers.
    if (message.client) json["timestamp"] = std::to_string(message.client->timestamp);
    return json;
}

Json round_json(const RoundText& round) {
    auto messages = Json::array();
    std::map<NodeId, std::uint64_t> counts;
    MessageParser parser{round};
    while (const auto* message = parser.next()) {
        ++counts[message->node];
        if (messages.size() < messages_shown) messages.push_back(message_json(*message));
    }
    auto bids = Json::array();
    for (const auto& [node, count] : counts) bids.push_back({{"node", node.value}, {"count", count}});
    return {{"round", round.round.value},
            {"first", round.first.value},
            {"count", round.count},
            {"bids", bids},
            {"messages", messages}};
}

/// Describes the round that contains the message `newest`. If the folder is a replica that has not received that
/// message yet, its last message is used instead. The result contains the number of messages from each node, the
/// round's first few messages, the name of its file and, if asked for, its first lines as they are in that file.
/// @return null if there are no messages, or if the round cannot be read (for example, after retention deleted it).
Json read_last_round(const std::string& folder, Sequence newest, RoundLines lines) {
    // Include rounds that are not durable yet, because waiting for a sync would delay health checks. Create a new
    // reader for each call, because a cached reader would keep deleted files open while nobody is viewing the page.
    FolderReader reader{folder, ReadLevel::decided};
    if (newest.value == 0 || !reader.refresh() || reader.end().value == 0) return nullptr;
    const auto entry = reader.round_of(std::min(newest, reader.end())).value_or(std::nullopt);
    if (!entry) return nullptr;
    const auto batch = reader.read({.sequence = {entry->first.value - 1}}, 1);
    if (!batch || batch->rounds.empty()) return nullptr;
    const auto& round = batch->rounds.front();
    auto json = round_json(round);
    json["file"] = reader.output().name_of(reader.manifest().with_sequence(round.first));
    if (lines == RoundLines::included) {
        json["lines"] = lines_for_page(round.text, round_lines_shown);
        json["line_count"] = std::ranges::count(round.text, '\n');
    }
    return json;
}

/// How long a snapshot is cached. This is slightly shorter than the page's polling intervals.
constexpr std::chrono::milliseconds picture_ttl{400};
constexpr std::chrono::milliseconds slow_lap_picture_ttl{100};
/// A node that does not reply within this time is shown as not responding. Keep the timeout short, because health
/// checks are queued while we wait.
constexpr std::chrono::milliseconds answer_timeout_min{400};
constexpr std::chrono::seconds report_timeout{2};
constexpr std::size_t lines_shown = 15;
/// As it appears in page/index.html.
constexpr std::string_view search_link = R"(<a href="search">Search</a>)";

/// Followed by the sequence of a message.
constexpr std::string_view round_path = "/round/";

void hide_text(nlohmann::ordered_json& round) {
    if (round.is_null()) return;
    round.erase("lines");
    for (auto& message : round["messages"]) message.erase("text");
}

std::string picture_with(MessageText text, const std::string& picture) {
    if (text == MessageText::shown) return picture;
    auto json = nlohmann::ordered_json::parse(picture);
    json["output"].erase("lines");
    hide_text(json["last_round"]);
    return as_text(json);
}

}  // namespace

StatusPage::StatusPage(const ProcessInfo& process, Mailbox<ReportRequest>& requests, zmq::context_t& context,
                       KeyPair key)
    : process_{process},
      requests_{requests},
      context_{context},
      key_{std::move(key)},
      ring_{process.settings.node.self, process.settings.nodes_expected, [&process](Sequence newest) {
                return read_last_round(process.settings.data, newest, RoundLines::omitted);
            }} {}

Result<void> StatusPage::start(RefusalLog& refusals, SearchViewOptions search) {
    const auto& settings = process_.settings;
    const auto token = ANEL_TRY(http_token(settings.data, page_token_file));
    const auto local = settings.read_access == ReadAccess::open ? LocalAccess::all : LocalAccess::metrics;
    const auto search_token = ANEL_TRY(http_token(settings.data, search_token_file));
    SearchAccess access{search_token, settings.http_search};
    auto view = settings.http_search ? std::make_unique<SearchView>(std::move(search)) : nullptr;
    http_ = ANEL_TRY(PageServer::start(
        listening_hosts(settings.http_bind), settings.http_port, token, refusals,
        [this](std::string_view path, MessageText text) { return answer(path, text); }, local, std::move(access),
        std::move(view)));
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

std::optional<HttpResponse> StatusPage::static_file(std::string_view path) const {
    const auto file = [](const char* type, std::string_view text) {
        return HttpResponse{200, std::format("text/{}; charset=utf-8", type), std::string{text}};
    };
    const bool has_search = process_.settings.http_search;
    if (path == "/") {
        auto start = file("html", page::html);
        if (!has_search) start.body.erase(start.body.find(search_link), search_link.size());
        return start;
    }
    if (path == "/page.js") return file("javascript", page::script);
    if (path == "/token.js") return file("javascript", page::token_script);
    if (path == "/failover.js") return file("javascript", page::failover_script);
    if (path == "/diagram.js") return file("javascript", page::diagram_script);
    if (path == "/page.css") return file("css", page::style);
    if (path.starts_with(search_path) && !has_search)
        return plain_answer(404, "the search view is turned off on this node, because ANEL_HTTP_SEARCH is off");
    if (path == search_path) return file("html", page::search_html);
    if (path == "/search.js") return file("javascript", page::search_script);
    return std::nullopt;
}

HttpResponse StatusPage::answer(std::string_view path, MessageText text) {
    if (auto file = static_file(path)) return std::move(*file);
    if (const auto sequence =
            path.starts_with(round_path) ? parse_number(path.substr(round_path.size())) : std::nullopt) {
        auto round = read_last_round(process_.settings.data, {*sequence}, RoundLines::included);
        if (text == MessageText::hidden) hide_text(round);
        return {200, "application/json", as_text(round) + "\n"};
    }

    // All other paths query the main loop, so health checks fail if the loop is stuck.
    const auto report = ask_loop();
    if (!report) return plain_answer(503, "the node is not responding");
    if (path == "/status") return {200, "application/json", status_json(*report, process_) + "\n"};
    if (path == "/metrics") return {200, prometheus_content_type, metrics_text(*report, process_)};
    if (path == "/picture") return {200, "application/json", picture_with(text, picture(*report)) + "\n"};
    const auto status = status_of(*report, process_);
    if (path == "/readyz" && status.refuses_because)
        return plain_answer(503, std::format("{}: {}", status.state, *status.refuses_because));
    if (path == "/readyz" || path == "/healthz") return plain_answer(200, status.state);
    return plain_answer(404, "not found; the paths are /, /search, /status, /metrics, /healthz, /readyz and /picture");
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
    picture_until_ = steady_now() + (settings.hop_delay > Duration::zero() ? slow_lap_picture_ttl : picture_ttl);
    return picture_;
}

}  // namespace anel
