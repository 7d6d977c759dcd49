#include "ring/services/replicated/nats/nats_probe.hpp"

#include "ring/services/replicated/nats/nats.hpp"
#include "ring/services/replicated/nats/nats_replicas.hpp"

namespace anel {

NatsProbe::NatsProbe(NatsSocket& socket, const EngineAddress& address)
    : log_{socket.request({.subject = "$JS.API.STREAM.INFO." + stream_of(address)})},
      keys_{socket.request(
          {.subject = "$JS.API.STREAM.MSG.GET." + keys_stream_of(address), .text = R"({"last_by_subj":"none"})"})} {}

NatsReach NatsProbe::result(NatsQueue::Time until) {
    NatsReach reach;
    if (const auto info = log_->pop_answer(until)) {
        const auto replicas = log_replicas_of(info->body);
        reach.log = replicas ? replicas->has_quorum() : info->error_code == JetStreamAnswer::no_such_stream;
        reach.leader = replicas ? replicas->leader + " " + replicas->leader_since : "";
    }
    if (const auto got = keys_->pop_answer(until)) {
        reach.keys =
            got->error_code == JetStreamAnswer::no_such_entry || got->error_code == JetStreamAnswer::no_such_stream;
    }
    return reach;
}

bool reaches_more(NatsSocket& other, NatsSocket& current, const EngineAddress& address,
                  std::chrono::milliseconds timeout) {
    const auto deadline = [&] { return std::chrono::steady_clock::now() + timeout; };
    NatsProbe here{current, address};
    const auto there = NatsProbe{other, address}.result(deadline());
    return there.log && there.is_better_than(here.result(deadline()));
}

}  // namespace anel
