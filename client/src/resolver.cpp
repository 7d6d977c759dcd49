#include "client/src/resolver.hpp"

#include <fmt/format.h>

#include <chrono>
#include <map>
#include <mutex>
#include <system_error>
#include <thread>

#include "common/thread_name.hpp"

namespace anel::client {
namespace {

Result<std::string> endpoint_at(Result<std::string> numeric, std::uint16_t port) {
    if (!numeric) return numeric;
    return tcp_address(*numeric, port);
}

/// If a lookup finishes after its connection attempt was abandoned, the result is cached this long for the next
/// attempt.
constexpr std::chrono::seconds answer_lifetime{10};

}  // namespace

Result<std::string> resolve_now(const Endpoint& address) {
    return endpoint_at(resolve_host(address.host), address.port);
}

struct Resolver::Lookups {
    struct Lookup {
        std::optional<Result<std::string>> numeric;  ///< unset while the lookup is running
        std::chrono::steady_clock::time_point answered;
    };
    std::mutex mutex;
    std::function<void()> woken;
    std::map<std::string, Lookup> by_host;

    void answer(const std::string& host, Result<std::string> numeric) {
        const std::lock_guard lock{mutex};
        by_host[host] = {std::move(numeric), std::chrono::steady_clock::now()};
        if (woken) woken();
    }
};

Resolver::Resolver(std::function<void()> woken) : lookups_{std::make_shared<Lookups>()} {
    lookups_->woken = std::move(woken);
}

Resolver::~Resolver() {
    const std::lock_guard lock{lookups_->mutex};
    lookups_->woken = nullptr;
}

std::optional<Result<std::string>> Resolver::endpoint_of(const Endpoint& address) {
    if (is_numeric_host(address.host)) return tcp_address(address.host, address.port);
    const std::lock_guard lock{lookups_->mutex};
    auto& by_host = lookups_->by_host;
    if (const auto asked = by_host.find(address.host); asked != by_host.end()) {
        if (!asked->second.numeric) return std::nullopt;
        const auto lookup = std::move(asked->second);
        by_host.erase(asked);
        if (std::chrono::steady_clock::now() - lookup.answered < answer_lifetime) {
            return endpoint_at(*lookup.numeric, address.port);
        }
    }
    try {
        std::thread{[lookups = lookups_, host = address.host] {
            name_this_thread("anel-resolver");
            lookups->answer(host, resolve_host(host));
        }}.detach();
    } catch (const std::system_error& error) {
        return failure(ErrorCode::io_failed,
                       fmt::format("the name '{}' cannot be resolved: {}", address.host, error.code().message()));
    }
    by_host.try_emplace(address.host);
    return std::nullopt;
}

}  // namespace anel::client
