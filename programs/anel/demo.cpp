// `anel demo`: a demo client that behaves like the clients of the reference system.
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <format>
#include <memory>

#include "anel/client.hpp"
#include "common/base/random_number.hpp"
#include "common/files/io/file.hpp"
#include "common/os/clock.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/chosen_ring.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

using namespace std::chrono_literals;

struct DemoOptions {
    std::uint64_t client = 0;
    std::string nodes;
    std::string key_file;
    std::size_t first_node = 0;
    std::string id;
    std::uint64_t count = 0;
    std::uint64_t interval_ms = 1000;
    std::string together;
};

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

/// Agrees with the other clients on when message 0 is due. Every running client holds a shared lock on the file, so only
/// the first one can write its proposal there.
std::optional<Instant> agree_on_start(const File& file, Instant start) {
    constexpr ssize_t size = sizeof start;

    if (file.lock(LockKind::exclusive) == Lock::taken && ::pwrite(file.fd(), &start, size, 0) != size)
        return std::nullopt;
    if (::flock(file.fd(), LOCK_SH) != 0 || ::pread(file.fd(), &start, size, 0) != size) return std::nullopt;
    return start;
}

int run(const DemoOptions& options) {
    const auto ring = check_one_ring("demo", options.nodes).and_then([&] { return find_nodes(options.nodes); });
    if (!ring) return fail("demo", ring.error());
    const auto& nodes = ring->nodes;
    auto wanted = *ring;
    wanted.client_id = options.id;
    if (!options.key_file.empty()) wanted.key_file = options.key_file;
    else if (options.id.empty()) wanted.client_id = std::format("client-{}", options.client);
    wanted.first_node = options.first_node;
    wanted.stay = true;            // so that the output shows each client on a different node
    wanted.batch_messages = 1;     // otherwise a second message would wait for the first one's ack
    wanted.claim_at_start = true;  // otherwise the first message would miss its round
    const Duration interval = std::chrono::milliseconds{options.interval_ms};
    wanted.timing.answer_timeout = std::max(wanted.timing.answer_timeout, interval / 2);  // a slow lap is not a failure
    catch_signals_while_printing();

    std::optional<Instant> start = steady_now() + std::min<Duration>(interval, 1s);
    File shared;
    if (!options.together.empty()) {
        const auto opened = File::open(options.together, O_RDWR | O_CREAT | O_NOFOLLOW, 0600);
        if (!opened)
            return fail("demo", std::format("--together {}: {}", options.together, reason_of(opened.error())),
                        exit_usage);
        shared = *opened;
        start = agree_on_start(shared, *start);
        if (!start)
            return fail("demo", std::format("--together {}: {}", options.together, std::strerror(errno)), exit_usage);
    }
    const auto time_until = [&](std::uint64_t number) {
        return *start + static_cast<std::int64_t>(number) * interval - steady_now();
    };
    const auto is_due = [&](std::uint64_t number) { return interval > 0s && time_until(number) <= 0s; };
    std::uint64_t next = 0;
    while (shared.valid() && is_due(next)) ++next;  // the other clients have started without us

    std::optional<client::Client> client;
    for (const auto end = options.count == 0 ? UINT64_MAX : next + options.count; next < end;) {
        // After a failover, try our own node again now and then, because two clients at one node may split a round.
        if (!client ||
            (shared.valid() && next % 5 == 0 && client->node() != nodes[options.first_node % nodes.size()])) {
            auto started = client::Client::open(wanted);
            if (!started) return fail("demo", started.error().text, exit_usage);
            client = std::move(*started);
        }
        sleep_for(time_until(next));
        if (signalled()) break;
        // The timestamp is random, so that any node can win. After an outage, several messages are due.
        const auto time = static_cast<Timestamp>(random_number() % 1'000'000);
        std::future<client::Outcome> pushed;
        do {
            pushed = client->push(std::format("client {} time: {} - message: {}", options.client, time, next), time);
            ++next;
        } while (next < end && is_due(next));
        const auto number = next - 1;
        const auto outcome = wait_for(pushed);
        if (!outcome) {
            (void)client->close({});  // a signal ends the demo at once
            break;
        }
        if (const auto* refused = std::get_if<client::Refused>(&*outcome)) {
            return fail("demo", std::format("message {}: {}", number, to_text(*refused)), 1);
        }
        if (const auto* unknown = std::get_if<client::Unknown>(&*outcome)) {
            return fail("demo", std::format("message {}: outcome unknown: {}", number, to_text(*unknown)), 3);
        }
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
    command.add("--first-node", &options->first_node, "Index of the node to try first, counting from 0", "N");
    command.add("--id", &options->id, "Client id (default: client-K, or one that the key allows)", "ID");
    command.add("--count", &options->count, "Stop after this many messages (default: never)", "N");
    command
        .add("--interval-ms", in_milliseconds(&options->interval_ms, 0),
             "Time between messages; with 0, each is sent as soon as the previous one is durable", "MS")
        .show_default = true;
    command.add("--together", &options->together,
                "Send in step with the other demo clients that use this scratch file, which is overwritten", "FILE");
    command.footer =
        "Exit codes: 0 all messages were stored, or the client was stopped, 1 a message was rejected, 2 usage\n"
        "error, 3 the outcome of a message is unknown.\n\n"
        "Example:\n"
        "  anel demo --client 2 --nodes 127.0.0.1:5001..5005 --count 10";
    return command;
}

}  // namespace anel::command
