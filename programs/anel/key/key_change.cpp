// Changes the keys of a replicated ring. `anel key` does this through the local node, which is connected to the NATS
// servers.

#include <chrono>
#include <cstdio>
#include <format>
#include <set>
#include <thread>
#include <utility>

#include "common/base/print_error.hpp"
#include "common/text/concat.hpp"
#include "programs/anel/key/key.hpp"
#include "ring/ledger/register_files.hpp"

namespace anel::command {
namespace {

/// The timeout allows for a NATS leader election, which can take 19 s.
constexpr std::chrono::seconds servers_timeout{25};
constexpr std::chrono::seconds key_wait_warning_delay{3};
constexpr std::chrono::milliseconds key_poll_interval{20};

/// Polls `awaited`, which describes what we are still waiting for, until it returns an empty string or the timeout
/// expires. Returns the last description, and prints it once if the wait is long.
template <class Awaited>
Result<std::string> wait_for_keys(std::chrono::seconds timeout, Awaited awaited) {
    const auto begun = std::chrono::steady_clock::now();
    for (bool has_warned = false;; std::this_thread::sleep_for(key_poll_interval)) {
        auto what = ANEL_TRY(awaited());
        const auto waited = std::chrono::steady_clock::now() - begun;
        if (what.empty() || waited > timeout) return what;
        if (waited > key_wait_warning_delay && !std::exchange(has_warned, true))
            print_error("anel key: waiting for {}\n", what);
    }
}

Result<void> wait_until_propagated(const Folders& folders, const std::string& name) {
    const auto folder = folders.path.string();
    if (!RegisterFiles::has_node(folders.path)) {
        return failure(ErrorCode::unreachable,
                       std::format("no node is running on {}. The change will be published when the node starts. To "
                                   "apply it sooner, run the command on a machine with a running node",
                                   folder));
    }
    const auto left = ANEL_TRY(wait_for_keys(servers_timeout, [&] {
        return key_changes(folders).transform(
            [&](const auto& changes) { return std::string{changes.contains(name) ? "the servers" : ""}; });
    }));
    if (left.empty()) return {};
    return failure(ErrorCode::unreachable,
                   std::format("the node on {} has not reached the servers, and will publish the change once it "
                               "connects. If only this machine is disconnected, run the command on another machine",
                               folder));
}

Result<SharedKeys> wait_for_all_nodes(const Folders& folders) {
    const auto read = [&] {
        return read_shared_keys(folders).transform([](auto got) { return got.value_or(SharedKeys{}); });
    };
    auto keys = ANEL_TRY(read());
    const auto version = keys.version;
    std::set<std::uint64_t> behind;
    const auto refresh = [&]() -> Result<std::string> {
        keys = ANEL_TRY(read());
        behind.clear();
        for (const auto& [index, holder] : keys.nodes) {
            if (holder.version < version) behind.insert(holder.node);
        }
        if (behind.empty()) return "";
        return std::format("node {}; a node that is down or disconnected stops serving clients after {} s",
                           join(behind, ", "), key_lease.count());
    };
    if (ANEL_TRY(wait_for_keys(key_lease + servers_timeout, refresh)).empty()) return keys;
    return failure(ErrorCode::unreachable,
                   std::format("the servers have the change, but node {} has not confirmed it", join(behind, ", ")),
                   "see anel status");
}

}  // namespace

Result<KeySet> with_waiting_changes(const Folders& folders, KeySet set) {
    const auto changes = ANEL_TRY(key_changes(folders));
    for (const auto& [name, change] : changes) set.merge(change);
    return set;
}

Result<SharedKeys> change_ring_keys(const Folders& folders, const KeySet& change) {
    const auto name = add_key_change(folders, change);
    if (!name) {
        return failure(name.error().code,
                       std::format("{} cannot store the change ({})", folders.path.string(), name.error().message()),
                       "run the command on another machine");
    }
    return wait_until_propagated(folders, *name)
        .and_then([&] { return wait_for_all_nodes(folders); })
        .transform_error(
            [](const Error& error) { return Error{ErrorCode::unreachable, "not done yet: " + error.message()}; });
}

}  // namespace anel::command
