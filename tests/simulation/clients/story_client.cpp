#include "tests/simulation/clients/story_client.hpp"

#include <format>

namespace anel::simulation {

void StoryClient::meet(NodeId node) {
    if (line_) client_network_.close(*line_);
    node_ = node;
    welcomed_ = false;
    const auto line = std::make_shared<LineNumber>();
    *line = client_network_.open(node, [this, line](const ClientReply& reply) { heard(*line, reply); });
    line_ = *line;
    world_.tell([&] { return std::format("client {} meets node {} on line {}", id_, node_.value, *line_); });
    HelloRequest hello;
    hello.client_id = id_;
    hello.instance = instance_;
    hello.sent = sent_;
    world_.tell([&] { return std::format("client {} -> hello sent={}", id_, sent_.value); });
    client_network_.send(*line_, Blob::of(encode(hello)));
}

void StoryClient::say(const std::string& payload, Timestamp time) {
    time_ = time;
    unacked_.push_back(payload);
    if (welcomed_) push(payload, {acked_.value + unacked_.size()});
}

void StoryClient::push(const std::string& payload, ClientSequence sequence) {
    PushedMessage message;
    message.client_id = id_;
    message.instance = instance_;
    message.sequence = sequence;
    message.timestamp = time_;
    judge_.pushed(payload, message, node_);
    sent_ = std::max(sent_, sequence);
    world_.tell([&] { return std::format("client {} -> push first={} text=\"{}\"", id_, sequence.value, payload); });
    client_network_.send(*line_, Blob::of(encode_push(id_, instance_, sequence, {{time_, payload}})));
}

void StoryClient::heard(LineNumber line, const ClientReply& reply) {
    if (line != line_) return;
    std::visit([this](const auto& each) { on(each); }, reply);
}

void StoryClient::on(const Welcome& welcome) {
    world_.tell([&] { return std::format("client {} <- welcome last={}", id_, welcome.last.value); });
    while (acked_ < welcome.last && !unacked_.empty()) {
        unacked_.pop_front();
        acked_ = acked_.next();
    }
    welcomed_ = true;
    auto sequence = acked_;
    for (const auto& payload : unacked_) push(payload, sequence = sequence.next());
}

void StoryClient::on(const Ack& ack) {
    world_.tell([&] {
        return std::format("client {} <- ack last={} sequence={} round={}", id_, ack.last.value, ack.sequence.value,
                           ack.round.value);
    });
    while (acked_ < ack.last && !unacked_.empty()) {
        judge_.acked(unacked_.front());
        unacked_.pop_front();
        acked_ = acked_.next();
    }
}

}  // namespace anel::simulation
