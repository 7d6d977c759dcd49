#include "store/replication/nats/nats_value.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "store/replication/nats/nats.hpp"

namespace anel {
namespace {

constexpr std::size_t value_bytes_max = 1024 * 1024;
constexpr std::size_t value_stream_bytes = 4 * value_bytes_max;
// JetStream error codes.
constexpr std::uint64_t value_has_moved = 10071;
constexpr std::uint64_t value_is_moving = 10164;

std::optional<JetStreamAnswer> request_within(GrowingTimeout& timeout, NatsConnection& connection,
                                              const NatsOutgoing& message) {
    const auto began = std::chrono::steady_clock::now();
    auto answer = connection.request(message, timeout.get());
    if (answer) timeout.answered(std::chrono::steady_clock::now() - began);
    else timeout.unanswered(std::chrono::steady_clock::now() - began);
    return answer;
}

}  // namespace

NatsValue::NatsValue(std::shared_ptr<NatsConnection> connection, const EngineAddress& address, LedgerId ledger,
                     std::string_view suffix)
    : connection_{std::move(connection)},
      stream_{keys_stream_of(address)},
      subjects_{std::format("anel.{}.keys.*", address.name)},
      subject_{std::format("anel.{}.keys.{:016x}{}", address.name, ledger.value, suffix)} {}

std::unexpected<Error> NatsValue::failed(const std::optional<JetStreamAnswer>& answer) const {
    const auto why =
        answer && !answer->error.empty() ? refusal_in(*answer).message() : "the servers are not responding";
    return failure(ErrorCode::unreachable, std::format("stream {}: {}", stream_, why));
}

Result<SharedValue::Versioned> NatsValue::read() {
    const auto get = [&] {
        const nlohmann::json body{{"last_by_subj", subject_}};
        return request_within(read_timeout_, *connection_,
                              {.subject = "$JS.API.STREAM.MSG.GET." + stream_, .text = body.dump()});
    };
    auto answer = get();
    if (answer && answer->error_code == JetStreamAnswer::no_such_stream) {
        const nlohmann::json config{{"name", stream_},
                                    {"subjects", nlohmann::json::array({subjects_})},
                                    {"storage", "file"},
                                    {"max_msgs_per_subject", 1},
                                    {"max_bytes", value_stream_bytes},
                                    {"discard", "old"}};
        answer = connection_->create_stream(config, read_timeout_.get());
        if (answer && answer->error.empty()) answer = get();
    }
    if (answer && answer->error_code == JetStreamAnswer::no_such_entry) return Versioned{};
    const auto entry = answer ? entry_of(*answer) : std::nullopt;
    if (!entry) return failed(answer);
    return Versioned{entry->position, std::string{entry->bytes.text()}};
}

Result<bool> NatsValue::replace(std::uint64_t position, const std::string& text) {
    const auto answer =
        request_within(write_timeout_, *connection_,
                       {.subject = subject_,
                        .text = text,
                        .headers = {{"Nats-Expected-Last-Subject-Sequence", std::to_string(position)}}});
    if (answer && position_of(*answer)) return true;
    if (answer && (answer->error_code == value_has_moved || answer->error_code == value_is_moving)) return false;
    return failed(answer);
}

std::size_t NatsValue::bytes_max() { return std::min(connection_->stored_bytes_max(), value_bytes_max); }

}  // namespace anel
