#include "store/replication/nats/nats_probe.hpp"

#include "store/replication/nats/nats.hpp"

namespace anel {

void RecentAnswers::put(const std::string& server, const std::string& subject, NatsQueue::Time asked_at,
                        const JetStreamAnswer& answer) {
    const std::lock_guard lock{mutex_};
    answers_[{server, subject}] = {asked_at, answer};
}

std::optional<JetStreamAnswer> RecentAnswers::get(const std::string& server, const std::string& subject) {
    // This is just below the polling interval, so that no poller counts one response twice.
    constexpr std::chrono::milliseconds age_max{900};
    const std::lock_guard lock{mutex_};
    const auto found = answers_.find({server, subject});
    if (found == answers_.end() || found->second.first + age_max < std::chrono::steady_clock::now())
        return std::nullopt;
    return found->second.second;
}

std::string log_info_subject(const EngineAddress& address) { return "$JS.API.STREAM.INFO." + stream_of(address); }
std::string key_read_subject(const EngineAddress& address) {
    return "$JS.API.STREAM.MSG.GET." + keys_stream_of(address);
}

NatsProbe::NatsProbe(NatsSocket& socket, const EngineAddress& address, RecentAnswers& recent)
    : log_{ask(socket, {.subject = log_info_subject(address)}, recent)},
      keys_{ask(socket, {.subject = key_read_subject(address), .text = R"({"last_by_subj":"none"})"}, recent)} {}

NatsProbe::Response NatsProbe::ask(NatsSocket& socket, const NatsOutgoing& request, RecentAnswers& recent) {
    if (const auto known = recent.get(socket.server(), request.subject))
        return [known](NatsQueue::Time) { return known; };
    return [&socket, &recent, subject = request.subject, asked_at = std::chrono::steady_clock::now(),
            response = socket.request(request)](NatsQueue::Time until) {
        auto answer = response->pop_answer(until);
        if (answer) recent.put(socket.server(), subject, asked_at, *answer);
        return answer;
    };
}

NatsReach NatsProbe::result(NatsQueue::Time until) {
    NatsReach reach;
    if (const auto info = log_(until)) {
        const auto replicas = log_replicas_of(*info);
        reach.log = replicas ? replicas->has_quorum() : info->error_code == JetStreamAnswer::no_such_stream;
        reach.leader = replicas ? replicas->leader + " " + replicas->leader_since : "";
    }
    if (const auto got = keys_(until)) {
        reach.keys = got->body.contains("message") || got->error_code == JetStreamAnswer::no_such_entry ||
                     got->error_code == JetStreamAnswer::no_such_stream;
    }
    return reach;
}

bool reaches_more(NatsSocket& other, NatsSocket& current, const EngineAddress& address,
                  std::chrono::milliseconds timeout) {
    const auto deadline = [&] { return std::chrono::steady_clock::now() + timeout; };
    RecentAnswers none;
    NatsProbe here{current, address, none};
    const auto there = NatsProbe{other, address, none}.result(deadline());
    return there.log && there.is_better_than(here.result(deadline()));
}

}  // namespace anel
