#include "programs/aneld/page/page_server.hpp"

#include "common/base/thread_name.hpp"
#include "common/base/try.hpp"

namespace anel {
namespace {

/// The content security policy restricts the page to this node's own script and style sheet.
constexpr std::string_view headers_of_all_answers =
    "Cache-Control: no-store\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Referrer-Policy: no-referrer\r\n"
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self' "
    "http://127.0.0.1:* http://localhost:*; "
    "img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n";

HttpOptions page_options(RefusalLog& refusals) {
    const auto count_malformed = [&refusals](const std::string& address, const std::string&,
                                             const HttpResponse& answer) {
        if (answer.status != 400 && answer.status != 405 && answer.status != 413 && answer.status != 431) return;
        refusals.add(&RefusalCounters::http_malformed, address,
                     "the status page accepts only GET and HEAD requests over plain HTTP");
    };
    return {.connections_max = 48,
            .timeout = std::chrono::seconds{2},
            .headers = headers_of_all_answers,
            .on_answer = count_malformed};
}

}  // namespace

Result<std::unique_ptr<PageServer>> PageServer::start(const std::vector<std::string>& hosts, std::uint16_t port,
                                                      std::string token, RefusalLog& refusals, Handler handler,
                                                      LocalAccess local, SearchAccess access,
                                                      std::unique_ptr<SearchView> search) {
    auto started = std::make_unique<PageServer>();
    auto* page = started.get();
    page->search_ = std::move(search);
    page->handler_ = std::move(handler);
    const auto route = [page, token = std::move(token), &refusals, local, hosts, port,
                        access = std::move(access)](const HttpRequest& request) -> HttpRoute {
        if (request.method != "GET" && request.method != "HEAD")
            return {plain_answer(405, "GET only", {{"Allow", "GET, HEAD"}})};
        if (request.path == "/proof") return {prove_token(request, access, hosts, port)};
        if (auto refusal = check_access(request, token, refusals, local, access)) return {std::move(*refusal)};
        if (page->search_ && request.path == search_results_path) return {page->pass_to_search(request)};
        return {page->queue_for_handler(std::string{request.path}, message_text_for(request, access))};
    };
    page->server_ = ANEL_TRY(HttpServer::listen(hosts, port, page_options(refusals), route));
    page->serving_ = std::jthread{[page] {
        name_this_thread("anel-http");
        page->server_->run();
    }};
    return started;
}

HttpHandler PageServer::queue_for_handler(std::string path, MessageText text) {
    return [this, path = std::move(path), text](const std::string&, std::shared_ptr<HttpExchange> exchange) {
        worker_.submit([this, path, text, exchange = std::move(exchange)]() mutable {
            HttpResponse answer;
            try {
                answer = handler_(path, text);
            } catch (const std::exception& error) {  // a failed request must not crash the node
                answer = plain_answer(500, error.what());
            }
            server_->post([exchange = std::move(exchange), answer = std::move(answer)] { exchange->answer(answer); });
        });
    };
}

HttpHandler PageServer::pass_to_search(const HttpRequest& request) {
    return
        [this, address = request.address, forwarded_for = std::string{request.header("X-Forwarded-For").value_or("")},
         query = std::string{request.query}](const std::string&, std::shared_ptr<HttpExchange> exchange) {
            search_->search(
                address, forwarded_for, query, [this, exchange = std::move(exchange)](HttpResponse answer) mutable {
                    server_->post(
                        [exchange = std::move(exchange), answer = std::move(answer)] { exchange->answer(answer); });
                });
        };
}

}  // namespace anel
