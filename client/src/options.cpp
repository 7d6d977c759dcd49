#include <format>

#include "anel/options.hpp"

#include "client/src/checks.hpp"
#include "client/src/node_directory.hpp"
#include "common/base/try.hpp"
#include "common/protocol/client_protocol.hpp"
#include "common/text/lines.hpp"

namespace anel::client {
namespace {

std::optional<std::uint16_t> parse_port(std::string_view text) {
    const auto port = parse_number<std::uint16_t>(text);
    return port == 0 ? std::nullopt : port;
}

}  // namespace

Result<Endpoint> parse_address(const std::string& text) {
    const auto colon = text.rfind(':');
    const auto port = colon == std::string::npos ? std::nullopt : parse_port(std::string_view{text}.substr(colon + 1));
    auto host = text.substr(0, colon == std::string::npos ? 0 : colon);
    if (host.size() > 2 && host.front() == '[' && host.back() == ']') host = host.substr(1, host.size() - 2);
    if (!port || host.empty() || host.find_first_of(" \t\r\n/;\"'") != std::string::npos) {
        return bad_option(std::format("'{}' is not host:port with a port from 1 to 65535", text));
    }
    return Endpoint{std::move(host), *port};
}

static Result<std::vector<std::string>> nodes_in(const std::string& text) {
    std::vector<std::string> nodes;
    for (std::string_view rest = text; !rest.empty();) {
        auto entry = rest.substr(0, rest.find_first_of(", \t\r\n"));
        rest.remove_prefix(std::min(entry.size() + 1, rest.size()));
        if (entry.empty()) continue;
        if (constexpr std::string_view scheme = "tcp://"; entry.starts_with(scheme)) entry.remove_prefix(scheme.size());
        const std::string one{entry};
        const auto dots = one.find("..");
        const auto address = ANEL_TRY(parse_address(one.substr(0, dots)));
        auto last = std::optional{address.port};
        if (dots != std::string::npos) last = parse_port(std::string_view{one}.substr(dots + 2));
        if (!last || *last < address.port || *last >= address.port + limits::nodes_max) {
            return bad_option(std::format("'{}' is not a range of ports such as 127.0.0.1:5001..5005", one));
        }
        const auto host = address.host.find(':') == std::string::npos ? address.host : "[" + address.host + "]";
        for (unsigned port = address.port; port <= *last; ++port) nodes.push_back(std::format("{}:{}", host, port));
    }
    if (nodes.empty())
        return bad_option(std::format("'{}' contains no node address", text),
                          "provide a comma-separated list of host:port addresses");
    return nodes;
}

Expected<std::vector<std::string>> parse_nodes(const std::string& text) {
    return nodes_in(text).transform_error(cannot_start);
}

Result<void> check(const Options& options) {
    if (options.nodes.empty()) return bad_option("no nodes were specified", "provide at least one host:port");
    for (const auto& node : options.nodes) {
        if (!options.directory || node != options.directory->name()) ANEL_TRY(parse_address(node));
    }
    if (options.client_id.size() > limits::client_id_bytes_max) {
        return bad_option(std::format("the client id has {} bytes; it must have 1 to {}", options.client_id.size(),
                                      limits::client_id_bytes_max));
    }
    if (options.client_id.starts_with(anonymous_prefix)) {
        return bad_option(std::format("client id '{}': ids that begin with '{}' are reserved for the nodes",
                                      options.client_id, anonymous_prefix));
    }
    if (options.batch_messages == 0 || options.batch_messages > limits::batch_messages_max) {
        return bad_option(std::format("the batch size is {} messages; it must be 1 to {}", options.batch_messages,
                                      limits::batch_messages_max));
    }
    if (options.message_bytes == 0) return bad_option("the message size limit must be above 0");
    if (options.window_messages == 0 || options.window_bytes == 0) return bad_option("the window must be above 0");
    if (options.timing.answer_timeout.count() <= 0) return bad_option("the answer timeout must be above 0");
    return {};
}

}  // namespace anel::client
