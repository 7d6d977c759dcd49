// The simplest possible client: it sends plain text without a session, usually one message at a time.
#pragma once

#include <deque>
#include <format>
#include <memory>
#include <optional>
#include <string>

#include "tests/simulation/client_network.hpp"
#include "tests/simulation/clients/payloads.hpp"
#include "tests/simulation/judge/judge.hpp"

namespace anel::simulation {

class TextClient {
public:
    TextClient(World& world, ClientNetwork& client_network, Judge& judge, std::string id)
        : world_{world}, client_network_{client_network}, judge_{judge}, id_{std::move(id)} {}

    void start() {
        left_ = world_.plan.messages_each / 2;
        tick();
    }
    void begin_anew() {
        replies_due_ = 0;
        line_.reset();
    }
    void hurry() { left_ += 1; }
    [[nodiscard]] bool done() const { return left_ == 0 && replies_due_ == 0; }
    [[nodiscard]] std::string describe() const {
        return std::format("text client {} at node {}: {} left, waits for {} replies", id_, node_.value, left_,
                           replies_due_);
    }

private:
    void tick() {
        using namespace std::chrono_literals;
        // Whether a message came through is unknown after a timeout; a resend is a new message.
        if (replies_due_ > 0 && world_.now() >= timeout_until_) {
            world_.strike(Fault::text_given_up);
            begin_anew();
        }
        if (replies_due_ == 0 && left_ > 0) say();
        if (done() && !world_.faults) return;
        world_.events.after(world_.random.between(5ms, 100ms), [this] { tick(); });
    }

    void say() {
        using namespace std::chrono_literals;
        if (!line_) {
            node_ = world_.any_node();
            const auto line = std::make_shared<LineNumber>();
            *line = client_network_.open(node_, [this, line](const ClientReply& reply) { heard(*line, reply); });
            line_ = *line;
        }
        replies_due_ = world_.random.chance(0.3) ? 1 + world_.random.below(std::min<std::uint64_t>(left_, 4)) : 1;
        is_pipelined_ = replies_due_ > 1;
        last_ok_ = {};
        sent_.clear();
        while (sent_.size() < replies_due_) {
            sent_.push_back(std::format("{}/{}{}", id_, ++made_, world_.random.chance(0.2) ? "\n\\\u00e9" : ""));
            judge_.pushed(sent_.back(), {}, node_);
            const bool has_time = !is_pipelined_ && made_ % 3 == 0;
            client_network_.send(*line_, Blob::copy(sent_.back()), Blob::copy(has_time ? "time=500" : ""));
        }
        timeout_until_ = world_.now() + world_.random.between(500ms, 2000ms);
    }

    void heard(LineNumber line, const ClientReply& reply) {
        if (line != line_ || replies_due_ == 0) return;
        if (const auto* ok = std::get_if<TextOk>(&reply)) check_ok(ok->sequence);
        else if (const auto* error = std::get_if<TextError>(&reply)) check_refusal(*error);
        else throw Violation{"plain text was answered in msgpack"};
        if (--replies_due_ > 0) return;
        // After the faults it keeps a node that acks: another one may be the one that the log never answers.
        const bool keeps_node = !world_.faults && std::holds_alternative<TextOk>(reply);
        if (!keeps_node && world_.random.chance(0.3)) line_.reset();
    }

    /// The OKs of pipelined texts keep their order, but skip the texts that are refused.
    void check_ok(Sequence sequence) {
        while (sent_.size() > 1 && !judge_.is_written_at(sent_.front(), sequence)) sent_.pop_front();
        if (sent_.empty() || sequence <= std::exchange(last_ok_, sequence))
            throw Violation{std::format("S4: the texts of {} were stored or acked out of order", id_)};
        judge_.text_acked(sent_.front(), sequence);
        sent_.pop_front();
        if (is_pipelined_) world_.count("pipelined text acks");
        --left_;
    }

    void check_refusal(const TextError& error) const {
        if (is_final(error.code)) throw Violation{"plain text was refused: " + error.text};
        // A refusal does not say which of several texts it is for.
        if (!is_pipelined_ && error.code != RejectCode::unknown) judge_.text_refused(sent_.front(), error.code);
        world_.count("text refused");
    }

    World& world_;
    ClientNetwork& client_network_;
    Judge& judge_;
    std::string id_;
    std::uint64_t left_ = 0;
    std::uint64_t made_ = 0;
    std::deque<std::string> sent_;  ///< the texts that may still get an OK
    std::uint64_t replies_due_ = 0;
    bool is_pipelined_ = false;
    Sequence last_ok_;
    std::optional<LineNumber> line_;
    NodeId node_;
    SimTime timeout_until_{0};
};

}  // namespace anel::simulation
