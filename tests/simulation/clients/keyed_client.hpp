// A client without a session that retries with idempotency keys. It sends plain text and batches, sometimes to two nodes
// at once, repeats requests that were answered long ago, and reuses keys for other bodies.
#pragma once

#include <format>

#include "tests/simulation/client_network.hpp"
#include "tests/simulation/judge/judge.hpp"

namespace anel::simulation {

class KeyedClient {
public:
    KeyedClient(World& world, ClientNetwork& client_network, Judge& judge, std::string id)
        : world_{world}, client_network_{client_network}, judge_{judge}, id_{std::move(id)} {}

    void start() {
        left_ = world_.plan.messages_each / 4;
        tick();
    }
    /// Ignores the replies that are still on their way.
    void begin_anew() {
        for (const auto line : std::exchange(lines_, {})) client_network_.close(line);
        retry_at_ = {};
    }
    void hurry() { left_ += 1; }
    [[nodiscard]] bool done() const { return left_ == 0; }
    [[nodiscard]] std::string describe() const { return std::format("keyed client {}: {} left", id_, left_); }

private:
    struct Request {
        std::string key;
        Timestamp time = 0;
        std::vector<std::string> payloads{};
    };

    void tick() {
        using namespace std::chrono_literals;
        if (left_ > 0 && world_.now() >= retry_at_) {
            if (!request_) request_ = next_request();
            send(good_node_.value_or(world_.any_node()));
            good_node_.reset();
            if (world_.random.chance(0.3)) send(world_.any_node());
            retry_at_ = world_.now() + world_.random.between(50ms, 1000ms);
        }
        if (done() && !world_.faults) return;
        world_.events.after(world_.random.between(5ms, 100ms), [this] { tick(); });
    }

    Request next_request() {
        auto& random = world_.random;
        if (!made_.empty() && random.chance(0.3)) return random.pick(made_);
        const auto name = std::format("{}/{}", id_, made_.size());
        Request request{!made_.empty() && random.chance(0.2) ? random.pick(made_).key : name,
                        static_cast<Timestamp>(random.below(1000))};
        for (auto count = 1 + random.below(3); count > 0; --count)
            request.payloads.push_back(std::format("{}/{}", name, count));
        return made_.emplace_back(std::move(request));
    }

    void send(NodeId node) {
        const auto& [key, time, payloads] = *request_;
        std::vector<Message> messages;
        for (const auto& payload : payloads) {
            judge_.pushed(payload, {{}, {}, {}, time, {}, key, payloads.front()}, node);
            messages.push_back({time, payload});
        }
        const auto line = client_network_.open(node, [this, node](const ClientReply& reply) { heard(node, reply); });
        lines_.push_back(line);
        if (payloads.size() == 1) {
            return client_network_.send(line, Blob::copy(payloads.front()),
                                        Blob::copy(std::format("key={} time={}", key, time)));
        }
        const auto push = [&](std::uint64_t number) {
            return Blob::of(encode_keyed_push(id_, number, {"", key, 0, payloads.front()}, messages));
        };
        // Some requests share a frame with their own repeat.
        client_network_.send(line,
                             time % 2 == 0 ? push(1) : Blob::of(encode_keyed_batch(id_, std::array{push(1), push(2)})));
    }

    void heard(NodeId node, const ClientReply& reply) {
        const bool is_done = std::visit(
            Overloaded{[&](const TextOk& ok) { return stored(ok.sequence, 1); },
                       [&](const KeyedAck& ack) { return stored(ack.first, ack.count); },
                       [&](const TextError& error) { return refused(error.code); },
                       [&](const KeyedReject& reject) { return refused(reject.code); },
                       [](const auto&) -> bool { throw Violation{"a keyed request got a session's reply"}; }},
            reply);
        if (!is_done) return;
        // After the faults, it keeps a node that answers: another one may never reach the log.
        if (!world_.faults) good_node_ = node;
        --left_;
        request_.reset();
        begin_anew();
    }
    bool stored(Sequence sequence, std::uint64_t count) {
        if (count != request_->payloads.size()) throw Violation{"a keyed ack has the wrong count"};
        for (const auto& payload : request_->payloads)
            judge_.text_acked(payload, std::exchange(sequence, sequence.next()));
        world_.count("keyed acks");
        return true;
    }
    bool refused(RejectCode code) {
        if (!is_final(code)) return false;
        if (code != RejectCode::conflict) throw Violation{std::format("a keyed request got {}", name_of(code))};
        judge_.key_conflicted(request_->key, request_->payloads.front());
        return true;
    }

    World& world_;
    ClientNetwork& client_network_;
    Judge& judge_;
    std::string id_;
    std::uint64_t left_ = 0;
    std::vector<Request> made_;
    std::optional<Request> request_;  ///< the one that has not been answered
    std::vector<LineNumber> lines_;   ///< one for each of its attempts
    std::optional<NodeId> good_node_;
    SimTime retry_at_{0};
};

}  // namespace anel::simulation
