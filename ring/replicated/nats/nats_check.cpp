// Asks the servers of NATS whether they keep what Anel promises.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <cstdio>
#include <thread>

#include "ring/replicated/nats/nats.hpp"
#include "ring/replicated/nats/nats_text.hpp"
#include "ring/transport/address.hpp"

namespace anel {
namespace {

constexpr int monitoring_port_above = 4000;
constexpr std::pair<int, int> version_least{2, 14};
constexpr auto unless = "or add ?unchecked to ANEL_LEDGER to go without that";

/// "nats://user:password@host:port", the port being 4222 if there is none.
std::optional<Endpoint> endpoint_of(std::string_view server) {
    server.remove_prefix(std::min(server.size(), server.find("://") + 3));
    if (const auto at = server.rfind('@'); at != std::string_view::npos) server.remove_prefix(at + 1);
    auto endpoint = parse_endpoint(server);
    return endpoint ? std::optional{*endpoint} : parse_endpoint(fmt::format("{}:4222", server));
}

/// The body of the page at this path; none: no answer in time, or one with an error.
std::optional<std::string> http_get(const Endpoint& at, const char* path) {
    namespace http = boost::beast::http;
    using boost::system::error_code;
    boost::asio::io_context io;
    error_code error;
    const auto addresses = boost::asio::ip::tcp::resolver{io}.resolve(at.host, std::to_string(at.port), error);
    // Only asynchronous operations of a stream have a time limit, so each one is started and then run to its end.
    const auto note = [&error](error_code result, const auto&) { error = result; };
    const auto finish = [&io] {
        io.run();
        io.restart();
    };
    boost::beast::tcp_stream stream{io};
    stream.expires_after(std::chrono::seconds{1});
    if (!error) stream.async_connect(addresses, note);
    finish();

    http::request<http::empty_body> request{http::verb::get, path, 11};
    request.set(http::field::host, to_text(at));
    stream.expires_after(std::chrono::seconds{2});
    if (!error) http::async_write(stream, request, note);
    finish();

    boost::beast::flat_buffer buffer;
    http::response<http::string_body> answer;
    if (!error) http::async_read(stream, buffer, answer, note);
    finish();
    if (error || answer.result() != http::status::ok) return std::nullopt;
    return std::move(answer.body());
}

/// A server's monitoring data; none: no answer. For a moment after its start, a server leaves out JetStream.
std::optional<ServerFacts> ask(const Endpoint& server) {
    const Endpoint monitoring{server.host, static_cast<std::uint16_t>(server.port + monitoring_port_above)};
    constexpr int tries = 25;
    std::optional<ServerFacts> about;
    for (int asked = 0; asked < tries; ++asked) {
        const auto answer = http_get(monitoring, "/varz");
        if (!answer) return {};
        about = parse_server_facts(*answer);
        if (!about || about->has_jetstream) break;
        std::this_thread::sleep_for(std::chrono::milliseconds{200});
    }
    return about;
}

}  // namespace

Result<std::string> check_nats_servers(const std::vector<std::string>& servers) {
    std::vector<std::string> silent;
    for (const auto& server : servers) {
        const auto endpoint = endpoint_of(server);
        if (!endpoint) {
            const auto all = hide_passwords(fmt::format("{}", fmt::join(servers, ",")));
            return wrong_ledger(fmt::format("{}: each server must be host:port", all));
        }
        const auto about = ask(*endpoint);
        if (!about) {
            silent.push_back(to_text(*endpoint));
            continue;
        }
        const auto& version = about->version;
        std::pair<int, int> number{};
        std::sscanf(version.c_str(), "%d.%d", &number.first, &number.second);
        if (number < version_least) {
            return wrong_ledger(fmt::format("{} runs nats-server {}: use {}.{} or newer, {}", hide_passwords(server),
                                            version, version_least.first, version_least.second, unless));
        }
        if (!about->syncs_always) {
            return wrong_ledger(
                fmt::format("{} does not sync each write, so a power cut may take acked messages: set "
                            "sync_interval: always in its jetstream block, {}",
                            hide_passwords(server), unless));
        }
    }
    if (silent.size() == servers.size()) {
        return wrong_ledger(
            fmt::format("no server says whether it syncs each write: let them have their monitoring page 4000 ports "
                        "above the port for clients (http: 8222), {}",
                        unless));
    }
    if (servers.size() < nats_servers_least) {
        return wrong_ledger(
            fmt::format("the ledger would be on one disk: name {} servers at least, {}", nats_servers_least, unless));
    }
    if (silent.empty()) return std::string{};
    return fmt::format("no monitoring page says whether these servers sync each write: {}", fmt::join(silent, ", "));
}

}  // namespace anel
