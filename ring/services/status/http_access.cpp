#include "ring/services/status/http_access.hpp"

#include "common/endpoint.hpp"
#include "common/lines.hpp"
#include "ring/transport/address.hpp"

namespace anel {
namespace {

/// Returns true if the request originates on this machine. A loopback address is not sufficient: the request could come
/// from a proxy, or from a remote site whose host name resolves to this machine (DNS rebinding).
bool is_from_here(const HttpRequest& request) {
    for (const auto* passed_on : {"Forwarded", "X-Forwarded-For", "Via"}) {
        if (request.header(passed_on)) return false;
    }
    const auto asked = request.header("Host").value_or("");
    const bool ipv6 = asked.starts_with('[');
    const std::string name{asked.substr(ipv6 ? 1 : 0, ipv6 ? asked.find(']') - 1 : asked.find(':'))};
    return is_loopback(request.address) && (asked.empty() || name == "localhost" || is_numeric_host(name));
}

/// Detects cross-site requests from browsers. Other sites may link to the page, but must not fetch its data.
bool is_for_another_site(const HttpRequest& request) {
    const auto site = request.header("Sec-Fetch-Site");
    return (site == "cross-site" || site == "same-site") && request.header("Sec-Fetch-Mode") != "navigate";
}

/// @param list  for example `theme=dark; anel_token=4f1c...`, where the separator is `;`
bool has_entry(std::string_view list, char separator, std::string_view entry) {
    while (!list.empty()) {
        if (same_token(trimmed(take_until(separator, list)), entry)) return true;
    }
    return false;
}

}  // namespace

std::optional<HttpResponse> check_access(const HttpRequest& request, const std::string& token, RefusalLog& refusals,
                                         LocalAccess local) {
    if (request.path == "/healthz" || request.path == "/readyz") return std::nullopt;
    if (is_for_another_site(request)) {
        refusals.add(&RefusalCounters::http_other_site, request.address, "cross-site request for the status page");
        return plain_answer(403, "cross-site requests are not allowed");
    }
    const auto cookie = "anel_token=" + token;
    if (has_entry(request.query, '&', "token=" + token)) {
        // Move the token into a cookie, so that it disappears from the address bar. Behind a TLS proxy, mark the cookie
        // as Secure so that the browser never sends it over plain HTTP.
        const auto* secure = request.header("X-Forwarded-Proto") == "https" ? "; Secure" : "";
        return plain_answer(303, "the token has been stored in a cookie",
                            {{"Set-Cookie", cookie + "; Path=/; HttpOnly; SameSite=Lax" + secure},
                             {"Location", std::string{request.path}}});
    }
    const bool knows_token = same_token(request.header("Authorization").value_or(""), "Bearer " + token) ||
                             has_entry(request.header("Cookie").value_or(""), ';', cookie);
    const bool is_open_here = local == LocalAccess::all || request.path == "/metrics";
    if (knows_token || (is_open_here && is_from_here(request))) return std::nullopt;
    refusals.add(&RefusalCounters::http_without_token, request.address, "the status page requires a token");
    return plain_answer(401, "a token is required: run anel status --page to get a link that includes it",
                        {{"WWW-Authenticate", "Bearer"}});
}

}  // namespace anel
