#include "ring/services/status/http_access.hpp"

#include "common/endpoint.hpp"
#include "common/lines.hpp"
#include "ring/transport/address.hpp"

namespace anel {
namespace {

/// Whether a program or browser on this machine asks on its own behalf. If not, it may be a proxy that asks for
/// others, or a foreign page whose host name resolves to this machine.
bool is_from_here(const HttpRequest& request) {
    for (const auto* passed_on : {"Forwarded", "X-Forwarded-For", "Via"}) {
        if (request.header(passed_on)) return false;
    }
    const auto asked = request.header("Host").value_or("");
    const bool ipv6 = asked.starts_with('[');
    const std::string name{asked.substr(ipv6 ? 1 : 0, ipv6 ? asked.find(']') - 1 : asked.find(':'))};
    return is_loopback(request.address) && (asked.empty() || name == "localhost" || is_numeric_host(name));
}

/// Browsers say when a request comes from a page of another site. Such a page may link here, but can fetch nothing.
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

std::optional<HttpAnswer> check_access(const HttpRequest& request, const std::string& token, RefusalLog& refusals,
                                       LocalAccess local) {
    if (request.path == "/healthz" || request.path == "/readyz") return std::nullopt;
    if (is_for_another_site(request)) {
        refusals.add(&RefusalCounters::http_other_site, request.address,
                     "a page of another site asked for the status page");
        return plain_answer(403, "requests from pages of other sites are refused");
    }
    const auto cookie = "anel_token=" + token;
    if (has_entry(request.query, '&', "token=" + token)) {
        // From now on the browser has the token itself, and the address bar does not show it.
        // Behind a proxy with TLS, a later visit to http:// must not send it unencrypted.
        const auto* secure = request.header("X-Forwarded-Proto") == "https" ? "; Secure" : "";
        return plain_answer(303, "the token is in a cookie now",
                            {{"Set-Cookie", cookie + "; Path=/; HttpOnly; SameSite=Lax" + secure},
                             {"Location", std::string{request.path}}});
    }
    const bool knows_token = same_token(request.header("Authorization").value_or(""), "Bearer " + token) ||
                             has_entry(request.header("Cookie").value_or(""), ';', cookie);
    const bool is_open_here = local == LocalAccess::all || request.path == "/metrics";
    if (knows_token || (is_open_here && is_from_here(request))) return std::nullopt;
    refusals.add(&RefusalCounters::http_without_token, request.address, "the status page needs its token");
    return plain_answer(401, "a token is needed: anel status --page prints a link that has it",
                        {{"WWW-Authenticate", "Bearer"}});
}

}  // namespace anel
