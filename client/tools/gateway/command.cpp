#include "client/tools/gateway/command.hpp"

#include <memory>

namespace anel::command {

Command gateway_command(FindNodes find_nodes, FindFolder find_folder, const Run<GatewayArguments>& run) {
    auto given = std::make_shared<GatewayArguments>();
    given->find_nodes = find_nodes;
    given->find_folder = find_folder;
    Command command{"gateway", "Accept messages over HTTP and respond with 200 once they are durable",
                    [given, run] { return run(*given); }};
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
