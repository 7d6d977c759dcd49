// Connects to NATS, and finds or makes the stream of a ledger.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include <thread>
#include <utility>

#include "common/try.hpp"
#include "ring/replicated/log_entry.hpp"
#include "ring/replicated/nats/nats.hpp"
#include "ring/replicated/nats/nats_log.hpp"
#include "ring/replicated/nats/nats_register.hpp"
#include "ring/replicated/nats/nats_text.hpp"

namespace anel {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

/// Servers that start together need some seconds to elect a leader.
constexpr auto engine_patience = 60s;
constexpr auto ask_every = 200ms;
/// The servers must say this many times in a row that a stream does not exist. One that has just started may not know
/// it yet.
constexpr int denials_to_believe = 25;
/// How far back a machine can follow after it was away. Older rounds are in the folders alone.
constexpr std::int64_t log_bytes = std::int64_t{4} * 1024 * 1024 * 1024;

/// Calls `attempt` until it returns a value or the time is over.
template <class Attempt>
auto keep_trying(Attempt attempt) {
    const auto until = Clock::now() + engine_patience;
    auto found = attempt();
    while (!found && Clock::now() < until) {
        std::this_thread::sleep_for(ask_every);
        found = attempt();
    }
    return found;
}

NatsConnection connect(const std::vector<std::string>& servers) {
    natsOptions* made = nullptr;
    if (natsOptions_Create(&made) != NATS_OK) return {};
    const NatsOptions options{made};
    std::vector<const char*> urls;
    for (const auto& server : servers) urls.push_back(server.c_str());
    natsOptions_SetServers(made, urls.data(), static_cast<int>(urls.size()));
    natsOptions_SetNoRandomize(made, true);  // the first one may be on this machine
    natsOptions_SetMaxReconnect(made, -1);
    natsOptions_SetReconnectWait(made, 100);
    natsOptions_SetReconnectJitter(made, 50, 50);
    natsOptions_SetTimeout(made, 1000);
    // A server that is frozen or cut off is left after two seconds.
    natsOptions_SetPingInterval(made, 1000);
    natsOptions_SetMaxPingsOut(made, 1);
    natsOptions_SetSendAsap(made, true);
    natsConnection* connection = nullptr;
    natsConnection_Connect(&connection, made);
    return NatsConnection{connection};
}

std::string stream_of(const EngineAddress& address) { return "ANEL_" + address.name; }
std::string subject_of(const std::string& name, LedgerId id) { return fmt::format("anel.{}.{:016x}", name, id.value); }

/// Makes the stream, unless another node is quicker.
void make_stream(jsCtx* jetstream, const EngineAddress& address, const StreamDescription& about) {
    jsStreamConfig config;
    jsStreamConfig_Init(&config);
    const auto stream = stream_of(address);
    const auto servers = address.servers.size();
    const auto subject = subject_of(address.name, about.start.id);
    const auto description = to_text(about);
    std::array<const char*, 1> subjects{subject.c_str()};
    config.Name = stream.c_str();
    config.Description = description.c_str();
    config.Subjects = subjects.data();
    config.SubjectsLen = 1;
    config.Storage = js_FileStorage;
    config.Replicas = servers >= 5 ? 5 : servers >= 3 ? 3 : 1;
    config.MaxBytes = log_bytes;
    config.Discard = js_DiscardOld;
    config.DenyDelete = config.DenyPurge = true;
    jsStreamInfo* made = nullptr;
    js_AddStream(&made, jetstream, &config, nullptr, nullptr);
    jsStreamInfo_Destroy(made);
}

tl::unexpected<Error> unreachable(const EngineAddress& address, std::string_view what) {
    const auto servers = hide_passwords(fmt::format("{}", fmt::join(address.servers, ", ")));
    return failure(ErrorCode::unreachable,
                   fmt::format("ledger (ANEL_LEDGER): {} at {} within a minute", what, servers));
}

Result<NatsConnection> wait_for_connection(const EngineAddress& address) {
    auto connection = keep_trying([&] { return connect(address.servers); });
    if (!connection) return unreachable(address, "no server answers");
    return connection;
}

/// @param new_log  if there is no stream, one is made with this description; none: the stream must exist
Result<JetStreamInfo> find_stream(jsCtx* jetstream, const EngineAddress& address,
                                  const std::optional<StreamDescription>& new_log) {
    JetStreamInfo info;
    int denials = 0;
    keep_trying([&] {
        jsStreamInfo* found = nullptr;
        jsErrCode problem{};
        js_GetStreamInfo(&found, jetstream, stream_of(address).c_str(), nullptr, &problem);
        info.reset(found);
        if (problem != JSStreamNotFoundErr) denials = 0;
        else if (new_log) make_stream(jetstream, address, *new_log);
        else ++denials;
        return info || denials == denials_to_believe;
    });
    if (denials == denials_to_believe) {
        return wrong_ledger(fmt::format(
            "the servers have no ledger {}, and this node's folder belongs to one: check the name. If it is right, {}",
            address.name, keep_this_folder));
    }
    if (!info) return unreachable(address, "JetStream does not answer, or cannot make a stream,");
    return info;
}

/// Checks that this node can use the stream. @return what its ledger began with
Result<LogStart> check_stream(const jsStreamConfig& stream, const EngineAddress& address, OutputFormat format) {
    const auto about = parse_description(stream.Description == nullptr ? "" : stream.Description);
    if (!about) {
        return wrong_ledger(
            fmt::format("the stream {} is not of this version of Anel; choose another name", stream.Name));
    }
    if (about->format != format) {
        return failure(
            ErrorCode::bad_configuration,
            fmt::format("format (ANEL_FORMAT): it must be that of the replicated ledger: {}", name_of(about->format)));
    }
    if (!address.unchecked && std::cmp_less(stream.Replicas, nats_servers_least)) {
        return wrong_ledger(fmt::format("the stream {} has too few replicas, {}: it needs at least {}", stream.Name,
                                        stream.Replicas, nats_servers_least));
    }
    return about->start;
}

}  // namespace

Result<Engine> open_nats(const EngineAddress& address, const std::optional<LogStart>& new_log, OutputFormat format) {
    auto connection = ANEL_TRY(wait_for_connection(address));
    std::string warning;
    if (!address.unchecked) warning = ANEL_TRY(check_nats_servers(address.servers));
    jsCtx* context = nullptr;
    natsConnection_JetStream(&context, connection.get(), nullptr);
    JetStream jetstream{context};
    const auto info = ANEL_TRY(
        find_stream(context, address, new_log ? std::optional{StreamDescription{*new_log, format}} : std::nullopt));
    Engine engine;
    engine.start = ANEL_TRY(check_stream(*info->Config, address, format));
    if (!warning.empty()) warning = ANEL_TRY(check_nats_servers(address.servers));  // they may have started since
    if (!warning.empty()) spdlog::warn("ledger (ANEL_LEDGER): {}", warning);
    // The register has a connection of its own: it must be heard while the log sends megabytes.
    auto second = ANEL_TRY(wait_for_connection(address));
    engine.nodes = std::make_unique<NatsRegister>(std::move(second), fmt::format("anel.nodes.{}", address.name));
    engine.log = std::make_unique<NatsLog>(std::move(connection), std::move(jetstream), stream_of(address),
                                           subject_of(address.name, engine.start.id));
    return engine;
}

}  // namespace anel
