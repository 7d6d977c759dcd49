#include "client/client.hpp"

#include <fmt/format.h>

#include <stdexcept>

#include "client/shell.hpp"
#include "common/random_number.hpp"
#include "common/try.hpp"

namespace anel::client {

Result<std::unique_ptr<Client::Shell>> Client::start_shell(Options options) {
    ANEL_TRY(check(options));
    std::optional<Key> key;
    if (options.key_file) key = ANEL_TRY(read_key(*options.key_file));
    const auto fresh_id = key ? fresh_client_id(*key) : fmt::format("anel-{:016x}", random_number());
    std::optional<OutboxFile> outbox;
    if (options.outbox_file) {
        outbox = ANEL_TRY(OutboxFile::open(
            *options.outbox_file,
            {.client_id = options.client_id, .fresh_client_id = fresh_id, .sync = options.sync_outbox}));
    }
    if (options.client_id.empty()) options.client_id = outbox ? outbox->client_id() : fresh_id;
    try {
        return std::make_unique<Shell>(std::move(options), std::move(key), std::move(outbox));
    } catch (const std::exception& error) {  // the system or libzmq has run out of threads or descriptors
        return failure(ErrorCode::io_failed, std::string{"a client cannot start: "} + error.what());
    }
}

Result<std::unique_ptr<Client>> Client::start(Options options) {
    auto shell = ANEL_TRY(start_shell(std::move(options)));
    return std::unique_ptr<Client>{new Client{std::move(shell)}};
}

Client::Client(Options options) {
    auto shell = start_shell(std::move(options));
    if (!shell) throw std::invalid_argument{shell.error().text};
    shell_ = std::move(*shell);
}

Client::Client(std::unique_ptr<Shell> shell) : shell_{std::move(shell)} {}
Client::~Client() = default;

Outcome Client::send(std::string_view payload, Timestamp timestamp, std::chrono::milliseconds deadline) {
    return shell_->send(payload, timestamp, deadline);
}

std::future<Outcome> Client::push(std::string_view payload, Timestamp timestamp) {
    auto promise = std::make_shared<std::promise<Outcome>>();
    auto future = promise->get_future();
    const auto taken =
        shell_->push({&payload, 1}, timestamp, [promise](const Outcome& outcome) { promise->set_value(outcome); });
    if (!taken) promise->set_value(taken.error());
    return future;
}

tl::expected<Ordinal, Refused> Client::push(std::string_view payload, Timestamp timestamp, Callback callback) {
    return shell_->push({&payload, 1}, timestamp, std::move(callback)).map([](Taken taken) { return taken.last; });
}

tl::expected<Ordinal, Refused> Client::post(std::string_view payload, Timestamp timestamp) {
    return push(payload, timestamp, {});
}

tl::expected<Taken, Refused> Client::post(std::span<const std::string_view> payloads, Timestamp timestamp) {
    if (payloads.empty()) return Taken{.first = {1}, .last = {0}};
    return shell_->push(payloads, timestamp, {});
}

bool Client::wait_for_room(std::chrono::milliseconds deadline) { return shell_->wait_for_room(deadline); }
bool Client::flush(std::chrono::milliseconds deadline) { return shell_->flush(deadline); }
bool Client::close(std::chrono::milliseconds deadline, Farewell farewell) { return shell_->close(deadline, farewell); }
const std::string& Client::client_id() const { return shell_->client_id(); }
Instance Client::instance() const { return shell_->instance(); }
std::uint64_t Client::restored() const { return shell_->restored; }
std::size_t Client::unsettled() const { return shell_->unsettled(); }
bool Client::ended() const { return shell_->ended(); }
std::string Client::trouble() const { return shell_->trouble(); }
Standing Client::standing() const { return shell_->standing(); }

}  // namespace anel::client
