// `anel demo`: a demo client that behaves like the clients of the reference system.
#include <fmt/format.h>

#include <random>

#include "anel/client.hpp"
#include "client/src/checks.hpp"
#include "common/endpoint.hpp"
#include "common/os/clock.hpp"
#include "common/random_number.hpp"
#include "ring/tools/cli/commands.hpp"
#include "ring/tools/status/ask_nodes.hpp"
#include "ring/tools/up/demo_step.hpp"

namespace anel::command {
namespace {

using namespace std::chrono_literals;
using std::chrono::microseconds;

struct DemoOptions {
    std::uint64_t client = 0;
    std::string nodes;
    std::string key_file;
    std::size_t first_node = 0;
    std::string id;
    std::uint64_t count = 0;
    std::uint64_t interval_ms = 1000;
    std::uint64_t together = 0;
};

microseconds wall() { return microseconds{moment_now().wall_us}; }

/// Waits indefinitely for the outcome. Returns nullopt if interrupted by a signal.
std::optional<client::Outcome> wait_for(std::future<client::Outcome>& outcome) {
    while (outcome.wait_for(50ms) != std::future_status::ready) {
        if (signalled()) {
            // Wait a little longer, because the ring may also be shutting down with the ack in flight.
            if (outcome.wait_for(500ms) == std::future_status::ready) break;
            return std::nullopt;
        }
    }
    return outcome.get();
}

/// Resolves the addresses in advance where possible. DNS lookups are slow under Podman. Repeating them on every poll in
/// wait_for_others() would make clients miss the synchronized start.
std::vector<std::string> as_numbers(std::vector<std::string> nodes) {
    for (auto& node : nodes) {
        const auto address = *client::parse_address(node);
        if (const auto host = resolve_host(address.host)) node = to_text(Endpoint{*host, address.port});
    }
    return nodes;
}

/// Waits until the nodes have `wanted` clients and have committed all of their `hello` messages.
/// @return the last round at that point, or nullopt after 15 seconds.
std::optional<Round> wait_for_others(const std::vector<std::string>& nodes, const StatusAccess& access,
                                     std::uint64_t wanted) {
    for (const auto until = steady_now() + 15s; !signalled() && steady_now() < until; sleep_for(50ms)) {
        std::uint64_t clients = 0;
        std::uint64_t pending = 0;
        Round last;
        for (const auto& answer : ask_all(nodes, 200, access)) {
            if (!answer.status) continue;
            const auto number = [&](const char* name) {
                const auto found = answer.status->find(name);
                return found != answer.status->end() && found->is_number_unsigned() ? found->get<std::uint64_t>() : 0;
            };
            clients += number("clients");
            pending += number("pending_bytes");
            last = std::max(last, Round{number("round")});
        }
        if (clients >= wanted && pending == 0) return last;
    }
    return std::nullopt;
}

int run(const DemoOptions& options) {
    auto nodes = nodes_of(options.nodes);
    if (!nodes) return fail("demo", nodes.error());
    client::Options wanted{.nodes = *nodes};
    wanted.client_id = options.id;
    if (!options.key_file.empty()) wanted.key_file = options.key_file;
    else if (options.id.empty()) wanted.client_id = fmt::format("client-{}", options.client);
    wanted.first_node = options.first_node;
    wanted.stay = true;         // so that the output shows each client on a different node
    wanted.batch_messages = 1;  // otherwise a second message would wait for the first one's ack
    catch_signals_while_printing();
    // Resolve the addresses first, because the other clients may start as soon as we send `hello`.
    const auto asked = options.together > 0 ? as_numbers(*nodes) : *nodes;
    auto started = client::Client::start(std::move(wanted));
    if (!started) return fail("demo", started.error().text, exit_usage);
    auto& client = **started;

    std::mt19937_64 random{random_number()};
    const microseconds interval = std::chrono::milliseconds{options.interval_ms};
    std::uniform_int_distribution<std::int64_t> within{0, std::max<std::int64_t>(interval.count() - 1, 0)};
    std::optional<DemoStep> step;
    if (options.together > 0) {
        const auto access = status_access({}, options.key_file);
        if (!access) return fail("demo", access.error());
        step.emplace(interval, wait_for_others(asked, *access, options.together));
        sleep_for(interval / 2);  // give the other clients time to see that the ring is idle
    }
    const auto end = options.count == 0 ? UINT64_MAX : options.count;
    for (std::uint64_t next = 0, due = 1; !signalled() && next < end;) {
        if (step) {
            sleep_for(DemoStep::pause(interval, random));
        } else if (interval.count() > 0) {
            // Wake at a random time in the next interval.
            sleep_for(interval - wall() % interval + microseconds{within(random)});
        }
        if (signalled()) break;
        const auto time = wall().count() % 1'000'000;
        std::future<client::Outcome> pushed;
        for (const auto last = std::min(end, next + due); next < last; ++next) {
            pushed = client.push(fmt::format("client {} time: {} - message: {}", options.client, time, next), time);
        }
        const auto number = next - 1;
        const auto outcome = wait_for(pushed);
        if (!outcome) break;
        if (const auto* refused = std::get_if<client::Refused>(&*outcome)) {
            return fail("demo", fmt::format("message {}: {}", number, to_text(*refused)), 1);
        }
        if (const auto* unknown = std::get_if<client::Unknown>(&*outcome)) {
            return fail("demo", fmt::format("message {}: outcome unknown: {}", number, to_text(*unknown)), 3);
        }
        if (step) due = step->acked(std::get<client::Durable>(*outcome).acked_round, steady_now());
    }
    return exit_success;
}

}  // namespace

Command demo_command() {
    auto options = std::make_shared<DemoOptions>();
    Command command{"demo", "Run a demo client that sends one message per second", [options] { return run(*options); }};
    command.add("--client", &options->client, "Client number to show in its messages", "K");
    add_nodes_option(command, options->nodes);
    add_key_option(command, options->key_file);
    command.add("--first-node", &options->first_node, "Index of the node to try first, counting from 0");
    command.add("--id", &options->id, "Client id (default: client-K, or one that the key allows)", "ID");
    command.add("--count", &options->count, "Stop after this many messages (default: never)", "N");
    command
        .add("--interval-ms", &options->interval_ms,
             "Time between messages; with 0, each is sent as soon as the previous one is durable", "MS")
        .show_default = true;
    command.add("--together", &options->together,
                "Run in lockstep with N clients in total; set the nodes' --linger-ms to 80% of the interval", "N");
    command.footer =
        "Exit codes: 0 all messages were stored, or the client was stopped, 1 a message was rejected, 2 usage\n"
        "error, 3 the outcome of a message is unknown.\n\n"
        "Example:\n"
        "  anel demo --client 2 --nodes 127.0.0.1:5001..5005 --count 10";
    return command;
}

}  // namespace anel::command
