// `anel gateway`: checks the arguments, and stores the bodies of HTTP requests as messages until a signal arrives.
#include <netinet/in.h>
#include <sys/socket.h>

#include <csignal>
#include <memory>

#include "client/src/key.hpp"
#include "common/base/try.hpp"
#include "common/os/address.hpp"
#include "common/os/log.hpp"
#include "common/os/systemd.hpp"
#include "common/text/lines.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/gateway/gateway.hpp"
#include "programs/anel/support/anonymous_entrance.hpp"
#include "programs/anel/support/chosen_ring.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

struct GatewayArguments {
    std::string bind = "localhost";
    int port = 8090;
    std::string tokens;
    bool allow_anonymous = false;
    std::string tls_cert;
    std::string tls_key;
    std::uint64_t body_bytes = 64 << 20;
    std::string nodes;
    std::string key_file;
};

/// Returns the prefix of the gateway's client ids.
Result<std::string> client_id_prefix(const std::string& key_file) {
    if (key_file.empty()) return "gateway/";
    auto ids = ANEL_TRY(client::read_key(key_file)).id_template;
    if (!ids.ends_with('*') || Outbox::name_bytes_max(ids) < std::string_view{anonymous_sender}.size())
        return client::bad_option(key_file + " does not allow client ids of the form NAME/*",
                                  "create a suitable key with 'anel key new gateway'");
    ids.pop_back();
    return ids;
}

/// Replaces --bind and --port with the address of a socket from systemd. If there are several sockets, prefers one that
/// is reachable from the network.
Result<void> take_address_of(const std::vector<int>& sockets, GatewayArguments& given) {
    for (const int socket : sockets) {
        sockaddr_storage storage{};
        socklen_t size = sizeof storage;
        auto* address = reinterpret_cast<sockaddr*>(&storage);
        int listens = 0;
        socklen_t flag_size = sizeof listens;
        if (::getsockopt(socket, SOL_SOCKET, SO_ACCEPTCONN, &listens, &flag_size) != 0 || listens == 0 ||
            ::getsockname(socket, address, &size) != 0 ||
            (storage.ss_family != AF_INET && storage.ss_family != AF_INET6))
            return client::bad_option("systemd passed a socket that is not a TCP listener",
                                      "use ListenStream=PORT and Accept=no");
        if (socket != sockets.front() && listens_on_network(given.bind)) continue;
        given.bind = numeric_host_of(address);
        given.port = local_port(socket);
    }
    return {};
}

Result<GatewayOptions> gateway_options(const GatewayArguments& given) {
    if (given.bind != "localhost" && given.bind != "*" && !is_numeric_host(given.bind))
        return invalid_value("--bind", given.bind, "localhost, an IP address, or *");
    if (given.port < 1 || given.port > 65'535) return invalid_value("--port", given.port, "between 1 and 65535");
    if (given.tls_cert.empty() != given.tls_key.empty())
        return client::bad_option("--tls-cert and --tls-key must be used together");
    if (given.tokens.empty() && !given.allow_anonymous)
        ANEL_TRY(check_lends_nothing(given.bind, given.key_file, "add --tokens FILE, or --allow-anonymous"));

    GatewayOptions options{
        .bind = given.bind,
        .port = static_cast<std::uint16_t>(given.port),
        .http = {
            .body_bytes_max = given.body_bytes, .certificate_file = given.tls_cert, .private_key_file = given.tls_key}};
    ANEL_TRY(check_one_ring("gateway", given.nodes));
    options.client = ANEL_TRY(find_nodes(given.nodes));
    if (given.tokens.empty() && !given.allow_anonymous) {
        options.http.check_peer = [rule = rule_of_ring(options.client)](int connection) {
            const auto stranger = rule(connection);
            return stranger ? stranger_text(*stranger, "--tokens FILE or --allow-anonymous") : "";
        };
    }
    options.client.client_id = ANEL_TRY(client_id_prefix(given.key_file));
    options.client.ephemeral = true;
    if (!given.key_file.empty()) options.client.key_file = given.key_file;
    if (!given.tokens.empty())
        options.tokens = ANEL_TRY(Tokens::load(given.tokens, Outbox::name_bytes_max(options.client.client_id)));
    return options;
}

int run_gateway(GatewayArguments given) {
    start_log("info");
    std::signal(SIGPIPE, SIG_IGN);  // a closed log pipe must not kill the gateway
    catch_signals();
    const auto sockets = activated_sockets();
    auto options = take_address_of(sockets, given).and_then([&] { return gateway_options(given); });
    if (!options) return fail("gateway", options.error());
    options->http.sockets = sockets;
    const auto address = to_text(Endpoint{options->bind, options->port});
    Gateway gateway;
    if (const auto started = gateway.start(std::move(*options)); !started) return fail("gateway", started.error());
    const bool has_tls = !given.tls_cert.empty();
    log_info("listening on {}://{}{}", has_tls ? "https" : "http", address,
             sockets.empty() ? "" : ", from systemd's socket unit; --bind and --port are ignored");
    if (!has_tls && !given.tokens.empty() && listens_on_network(given.bind))
        log_warning("access tokens and messages cross the network unencrypted; add --tls-cert and --tls-key");
    notify_ready();
    gateway.run();
    finish_log();
    return exit_success;
}

}  // namespace

Command gateway_command() {
    auto given = std::make_shared<GatewayArguments>();
    Command command{"gateway", "Accept messages over HTTP and respond with 200 once they are durable",
                    [given] { return run_gateway(*given); }};
    command.add("--bind", &given->bind, "Address to listen on: localhost, an IP address, or * for all", "ADDRESS")
        .show_default = true;
    command.add("--port", &given->port, "Port to listen on", "PORT").show_default = true;
    command.add("--tokens", &given->tokens,
                "Require a bearer token or password from this file (one NAME TOKEN pair per line)", "FILE");
    command
        .add("--allow-anonymous", &given->allow_anonymous,
             "Let anybody write without a token, and not only local users who may read output.txt")
        .excludes = {"--tokens"};
    command.add("--tls-cert", &given->tls_cert, "Serve HTTPS with this certificate chain (PEM)", "FILE");
    command.add("--tls-key", &given->tls_key, "The certificate's private key (PEM)", "FILE");
    command
        .add("--body-bytes", in_bytes(&given->body_bytes, 1024, 1U << 30U),
             "Maximum request body size, before and after decompression", "SIZE")
        .show_default = true;
    add_nodes_option(command, given->nodes);
    add_key_option(command, given->key_file);
    command.footer =
        "POST to /message for one message, to /lines for one per line, to /array for one per element of a\n"
        "JSON array, or to /array/KEY if that array is a member of an object. GET /healthz, /readyz and\n"
        "/metrics report its state. Add ?headers=NAME,NAME to store request headers with each message.\n"
        "Tokens and certificates are reloaded without a restart. Supports systemd's socket activation.\n\n"
        "A 200 means durable. A retry is stored only once if it has the same Idempotency-Key header, or the\n"
        "same values of the headers that ?key=NAME,NAME lists; the name 'body' stands for the body.\n\n"
        "Exit codes: 0 stopped by SIGTERM or Ctrl-C after answering pending requests, 1 port in use,\n"
        "2 usage error.\n\n"
        "Examples:\n"
        "  anel gateway\n"
        "  curl --data-binary @events.log http://localhost:8090/lines\n"
        "  anel gateway --bind '*' --tokens tokens.txt --tls-cert cert.pem --tls-key key.pem";
    return command;
}

}  // namespace anel::command
