#include "programs/aneld/page/page_server.hpp"

#include <format>

#include "common/base/thread_name.hpp"
#include "common/base/try.hpp"
#include "common/hash/crc32c.hpp"
#include "common/hash/sha256.hpp"
#include "common/http/url.hpp"
#include "common/os/address.hpp"
#include "common/protocol/endpoint.hpp"
#include "common/text/base64.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

std::string host_of(const HttpRequest& request) {
    const auto asked = request.header("Host").value_or("");
    const bool ipv6 = asked.starts_with('[');
    return std::string{asked.substr(ipv6 ? 1 : 0, ipv6 ? asked.find(']') - 1 : asked.find(':'))};
}

/// Returns true if the request originates on this machine. A loopback address is not sufficient: the request could come
/// from a proxy, or from a remote site whose host name resolves to this machine (DNS rebinding).
bool is_local_request(const HttpRequest& request) {
    for (const auto* passed_on : {"Forwarded", "X-Forwarded-For", "Via"}) {
        if (request.header(passed_on)) return false;
    }
    const auto name = host_of(request);
    return is_local_peer(request.address) &&
           (request.header("Host").value_or("").empty() || name == "localhost" || is_numeric_host(name));
}

/// Detects cross-site requests from browsers. Other sites may link to the page, but must not fetch its data.
bool is_for_another_site(const HttpRequest& request) {
    const auto site = request.header("Sec-Fetch-Site");
    return (site == "cross-site" || site == "same-site") && request.header("Sec-Fetch-Mode") != "navigate";
}

constexpr std::string_view cookie_prefix = "anel_";

bool has_in_query(std::string_view query, const std::string& token) {
    return std::ranges::any_of(parameters_of(query), [&](const UrlParameter& parameter) {
        return parameter.name == "token" && same_token(parameter.value.value_or(""), token);
    });
}

bool has_as_bearer(const HttpRequest& request, const std::string& token) {
    return same_token(request.header("Authorization").value_or(""), "Bearer " + token);
}

bool has_in_headers(const HttpRequest& request, const std::string& token) {
    for (auto cookies = request.header("Cookie").value_or(""); !cookies.empty();) {
        auto cookie = trimmed(take_until(';', cookies));
        if (take_until('=', cookie).starts_with(cookie_prefix) && same_token(cookie, token)) return true;
    }
    return has_as_bearer(request, token);
}

/// Stores the page's token in a cookie, and redirects to `path` without the token of the URL.
HttpResponse store_in_cookie(const HttpRequest& request, const std::string& token, std::string_view path,
                             std::string_view fragment = {}) {
    // The location is relative and the cookie has no `Path`, because a proxy may serve the page under any path.
    const auto page = std::format("./{}", path.substr(path.rfind('/') + 1));
    auto location = page;
    for (const auto& parameter : parameters_of(request.query)) {
        if (parameter.name != "token") location.append(location == page ? "?" : "&").append(parameter.text);
    }
    // Browsers share cookies between all ports of a host, so each token needs a cookie name of its own. Behind a TLS
    // proxy, mark the cookie as Secure so that the browser never sends it over plain HTTP.
    const auto cookie = std::format("{}{:08x}={}; HttpOnly; SameSite=Lax{}", cookie_prefix, crc32c(as_bytes(token)),
                                    token, request.header("X-Forwarded-Proto") == "https" ? "; Secure" : "");
    return plain_answer(303, "the access token has been stored in a cookie",
                        {{"Set-Cookie", cookie}, {"Location", location.append(fragment)}});
}

}  // namespace

MessageText message_text_for(const HttpRequest& request, const SearchAccess& search) {
    return !search.token.empty() && has_as_bearer(request, search.token) ? MessageText::shown : MessageText::hidden;
}

std::optional<HttpResponse> check_access(const HttpRequest& request, const std::string& token, RefusalLog& refusals,
                                         LocalAccess local, const SearchAccess& search) {
    if (request.path == "/healthz" || request.path == "/readyz") return std::nullopt;
    if (is_for_another_site(request)) {
        refusals.add(&RefusalCounters::http_other_site, request.address, "cross-site request for the status page");
        return plain_answer(403, "cross-site requests are not allowed");
    }
    if (!search.token.empty() && has_in_query(request.query, search.token))
        return store_in_cookie(request, token, search.has_view ? request.path : "/", "#token=" + search.token);
    if (has_in_query(request.query, token)) return store_in_cookie(request, token, request.path);
    if (message_text_for(request, search) == MessageText::shown) return std::nullopt;
    const bool is_search = search.has_view && request.path.starts_with(search_path);
    const bool is_open_locally = local == LocalAccess::all || request.path == "/metrics";
    const bool may_see_page = has_in_headers(request, token) || (is_open_locally && is_local_request(request));
    if (may_see_page && !(is_search && request.path == search_results_path)) return std::nullopt;
    refusals.add(&RefusalCounters::http_without_token, request.address, "the status page requires a token");
    return plain_answer(401,
                        std::format("an access token is required: run anel status {} to get a link that includes it "
                                    "(with Compose, put docker compose exec cluster_sync_1 before it)",
                                    is_search ? "--search" : "--page"),
                        {{"WWW-Authenticate", "Bearer"}});
}

HttpResponse prove_token(const HttpRequest& request, const SearchAccess& search, const std::vector<std::string>& hosts,
                         std::uint16_t port) {
    // Another server may have the same port number at an address that this one does not listen on.
    const auto host = host_of(request);
    const bool is_this_address = hosts == listening_hosts("localhost") ? host == "localhost" || host == "127.0.0.1"
                                                                       : hosts.front() == host || hosts.front() == "*";
    if (!is_local_request(request) || !is_this_address) return plain_answer(403, "a proof is only for this machine");
    const auto hash = sha256({std::format("{} {}:{} ", request.query, host, port), search.token});
    return plain_answer(200, to_base64(hash_bytes(hash)), {{"Access-Control-Allow-Origin", "*"}});
}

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
