#include "programs/anel/gateway/expander.hpp"

#include <utility>

namespace anel::command {

void Expander::parse(const std::string& sender, std::string body, BodyFormat format, Done done) {
    constexpr std::size_t quick_bytes_max = 128 * 1024;
    if (!format.compression || body.empty())
        return done(Body::parse(std::move(body), std::move(format), limits_.body_bytes, sender));
    if (body.size() <= quick_bytes_max) {
        auto text = decompress(*format.compression, body, std::min(quick_bytes_max, limits_.body_bytes));
        if (text) {
            format.compression.reset();
            return done(Body::parse(std::move(*text), std::move(format), limits_.body_bytes, sender));
        }
    }
    auto& jobs = waiting_[sender];
    if (jobs.size() >= limits_.requests_of_sender)
        return done(failure(ErrorCode::try_again, "too many of this sender's bodies are waiting to be decompressed"));
    held_bytes_ += body.size();
    jobs.push_back({std::move(body), std::move(format), std::move(done)});
    start_next();
}

void Expander::start_next() {
    if (running_ || waiting_.empty()) return;
    auto next = waiting_.upper_bound(last_sender_);
    if (next == waiting_.end()) next = waiting_.begin();
    last_sender_ = next->first;
    auto job = std::move(next->second.front());
    next->second.pop_front();
    if (next->second.empty()) waiting_.erase(next);
    running_ = std::move(job.done);
    worker_.submit([this, body = std::move(job.body), format = std::move(job.format), sender = last_sender_]() mutable {
        const auto bytes = body.size();
        auto parsed = Body::parse(std::move(body), std::move(format), limits_.body_bytes, sender);
        server_.post([this, bytes, parsed = std::move(parsed)]() mutable {
            held_bytes_ -= bytes;
            std::exchange(running_, nullptr)(std::move(parsed));
            start_next();
        });
    });
}

}  // namespace anel::command
