#include "client/src/resolver.hpp"

#include <chrono>
#include <format>
#include <system_error>
#include <thread>
#include <utility>

#include "client/src/clock.hpp"
#include "common/base/thread_name.hpp"
#include "common/protocol/endpoint.hpp"

namespace anel::client {
namespace {

/// If a lookup finishes after its connection attempt was abandoned, the result is cached this long for the next
/// attempt.
constexpr std::chrono::seconds answer_lifetime{10};

}  // namespace

std::optional<Result<std::string>> Resolver::resolve(const std::string& host) {
    if (is_numeric_host(host)) return host;
    if (const auto asked = lookups_.find(host); asked != lookups_.end()) {
        if (asked->second.wait_for(Duration{}) != std::future_status::ready) return std::nullopt;
        const auto answer = asked->second.get();
        lookups_.erase(asked);
        if (now() - answer.arrived_at < answer_lifetime) return answer.numeric_host;
    }
    std::packaged_task<Answer()> lookup{[host] {
        name_this_thread("anel-resolver");
        return Answer{resolve_host(host), now()};
    }};
    auto pending = lookup.get_future();
    try {
        std::thread{std::move(lookup)}.detach();
    } catch (const std::system_error& error) {
        return failure(ErrorCode::io_failed,
                       std::format("the name '{}' cannot be resolved: {}", host, error.code().message()));
    }
    lookups_.emplace(host, std::move(pending));
    return std::nullopt;
}

}  // namespace anel::client
