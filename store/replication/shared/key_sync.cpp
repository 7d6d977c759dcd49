#include "store/replication/shared/key_sync.hpp"

#include <fcntl.h>

#include <algorithm>
#include <format>
#include <functional>
#include <utility>

#include "common/base/random_number.hpp"
#include "common/base/thread_name.hpp"
#include "common/base/try.hpp"
#include "common/files/io/boot_id.hpp"
#include "common/os/log.hpp"
#include "common/text/concat.hpp"

namespace anel {
namespace {

// How many times the keys are read and written per lease period.
constexpr int key_reads_per_hold = 60;
constexpr int key_writes_per_hold = 6;
/// The number of bytes in the shared value that are reserved for SharedKeys::nodes.
constexpr std::size_t holders_bytes = 32 * 1024;
constexpr std::chrono::seconds startup_grace_period{2};

/// Returns the key of this node's entry in SharedKeys::nodes. The key stays the same when the node restarts, so the
/// node overwrites its old entry and nobody has to wait for that entry to expire. Nodes get different keys even if they
/// have the same id, or run on clones of the same folder or disk.
Result<std::uint64_t> index_of(const Folders& folders) {
    const auto boot = ANEL_TRY(this_boot());
    const auto status = ANEL_TRY(folders.data.status());
    const auto identity = ANEL_TRY(folders.data.identity());
    return std::hash<std::string>{}(std::format("{} {} {} {}", std::string_view{boot.data(), boot.size()},
                                                status.device, identity.inode, identity.created_ns));
}

/// Stores `error` in `last`, and returns whether it changed.
bool is_new_error(std::string& last, const std::string& error) { return std::exchange(last, error) != error; }

}  // namespace

KeySync::KeySync(SharedValue& value, Options options, Folders folders)
    : value_{value},
      options_{std::move(options)},
      folders_{std::move(folders)},
      warn_at_{Clock::now() + startup_grace_period} {
    served_.until = Clock::time_point{};
}

Result<std::unique_ptr<KeySync>> KeySync::start(SharedValue& value, Options options) {
    auto folders = ANEL_TRY(open_key_folders(options.folder));
    std::unique_ptr<KeySync> made{new KeySync{value, std::move(options), std::move(folders)}};
    made->index_ = ANEL_TRY(index_of(made->folders_));
    ANEL_TRY(made->read_folder());
    auto pause = made->turn();
    for (; made->renew_at_ == Clock::time_point{}; pause = made->turn()) std::this_thread::sleep_for(pause);
    made->started_ = true;
    made->thread_ = std::thread{[&self = *made, stop = made->stop_.get_token(), pause]() mutable {
        name_this_thread("anel-keys");
        std::unique_lock lock{self.mutex_};
        while (!self.moved_.wait_for(lock, stop, pause, [&] { return stop.stop_requested(); })) {
            lock.unlock();
            pause = self.turn();
            lock.lock();
        }
    }};
    return made;
}

KeySync::~KeySync() {
    if (!thread_.joinable()) return;
    stop_.request_stop();
    thread_.join();
    if (engine_answers_) leave();
}

ClientKeys KeySync::read() {
    static_cast<void>(key_updates_.take());
    const std::lock_guard lock{mutex_};
    taken_ = true;
    moved_.notify_all();
    return served_;
}

Result<void> KeySync::read_folder() {
    if (const auto there = ANEL_TRY(read_shared_keys(folders_))) {
        stored_ = *there;
        known_ = there->set;
        return {};
    }
    if (!ANEL_TRY(keys_are_needed(folders_))) return {};
    const auto published = read_stored_certificate(folders_.path / ledger_folder / server_public);
    const auto server = published ? published->public_key : ANEL_TRY(server_certificate(folders_)).public_key;
    initial_keys_.entries[server] = {std::string{closing_entry}, server};
    const auto clients = ANEL_TRY(client_files(folders_));
    for (const auto& file : clients) {
        if (file.is_secret) continue;
        const auto entry =
            file.rights.transform([&](const auto& rights) { return entry_of(file.name, server, rights); });
        if (entry && is_well_formed(file.key, *entry)) {
            initial_keys_.entries.emplace(file.key, *entry);
            continue;
        }
        return unusable(std::format("{} cannot be added to the ring's keys", file.path.string()),
                        std::format("correct or remove it ({})",
                                    entry ? "anel key new would not accept its name or ids" : entry.error().message()));
    }
    return {};
}

std::chrono::milliseconds KeySync::turn() {
    const auto every = options_.lease / key_reads_per_hold;
    const auto done = cycle();
    engine_answers_ = done.has_value();
    if (!done) {
        if (Clock::now() > warn_at_ && is_new_error(engine_error_, done.error().message()))
            log_warning("all clients are rejected until this node knows the ring's current keys: {}", engine_error_);
        return every / 4;
    }
    if (!*done) return std::chrono::milliseconds{1 + random_number() % 20};
    if (is_new_error(engine_error_, "")) log_info("this node knows the ring's current keys");
    return every;
}

Result<bool> KeySync::cycle() {
    const auto begun = Clock::now();
    const auto seen = ANEL_TRY(value_.read());
    const auto before = seen.position == 0 ? SharedKeys{} : ANEL_TRY(parse_shared_keys(seen.text));
    auto after = before;
    after.set.merge(known_);
    const bool was_rolled_back = after.set != before.set;
    // Import the folder's own keys only if the ring has never had any keys. Otherwise, starting a node on an old backup
    // could grant access to former clients.
    if (after.set == KeySet{}) after.set.merge(initial_keys_);
    known_ = after.set;
    if (known_ != stored_.set) store({stored_.version, known_, stored_.nodes}, {});

    const auto changes = key_changes(folders_).value_or(std::map<std::string, KeySet>{});
    const auto secrets = secret_client_files().value_or(std::vector<ClientFile>{});
    add_changes(after, changes, secrets);
    // Increment the version at startup too. Dead nodes never confirm the new version, so their entries are eventually
    // removed even if the keys never change.
    if (after.set != before.set || !started_) ++after.version;
    after.nodes[index_] = own_line(after);
    drop_silent_nodes(after);
    if (!hand_over(after, secrets)) return false;

    const bool writes = after != before || !changes.empty() || begun >= renew_at_;
    if (writes) {
        if (!ANEL_TRY(value_.replace(seen.position, to_text(after)))) return false;
        if (was_rolled_back) log_warning("the servers had older keys than this folder, and have now been updated");
        known_ = after.set;
        // Concurrent writes conflict. If the servers are slow, delay our next lease renewal so that every other node
        // has time to renew its own.
        const auto all_writes = (Clock::now() - begun) * (std::ssize(after.nodes) + 1);
        renew_at_ =
            begun + std::clamp<Clock::duration>(all_writes, options_.lease / key_writes_per_hold, options_.lease / 2);
        hold_lease_until(begun + options_.lease);
    }
    if (writes || after != stored_) store(after, changes);
    return true;
}

void KeySync::add_changes(SharedKeys& keys, const std::map<std::string, KeySet>& changes,
                          const std::vector<ClientFile>& secrets) {
    for (const auto& [name, change] : changes) {
        auto merged = keys;
        merged.set.merge(change);
        if (change.entries.empty() || to_text(merged).size() + holders_bytes <= value_.bytes_max())
            keys = std::move(merged);
        else log_error("a new key was refused: the servers accept at most {} bytes of keys", value_.bytes_max());
    }
    if (secrets.empty() || keys.set.is_closed()) return;
    // Keys from mounted secrets are not shared, but they enable authentication for the whole ring.
    const auto server = server_certificate(folders_);
    if (const auto fresh = new_key_pair(); fresh && server)
        keys.set.entries[fresh->public_key] = {std::string{closing_entry}, server->public_key};
}

/// Drops the nodes whose lease on the keys has expired. A node reports the newest version whenever it renews its lease.
/// If its report stays outdated for a whole lease period, the node has not renewed and must have closed its ports. We
/// wait an extra 10% to allow for clock drift.
void KeySync::drop_silent_nodes(SharedKeys& keys) {
    const auto now = Clock::now();
    std::map<std::uint64_t, Lagging> still_lagging;
    for (const auto& [index, holder] : keys.nodes) {
        if (holder.version == keys.version) continue;
        const auto last = lagging_.find(index);
        const bool is_same = last != lagging_.end() && last->second.version == holder.version;
        still_lagging[index] = is_same ? last->second : Lagging{holder.version, now};
    }
    lagging_ = std::move(still_lagging);
    for (const auto& [index, lag] : lagging_) {
        if (now > lag.since + options_.lease + options_.lease / 10) keys.nodes.erase(index);
    }
}

KeyHolder KeySync::own_line(const SharedKeys& keys) {
    KeyHolder own{options_.self.value, keys.version};
    if (pair_ && pair_->public_key != keys.set.server()) pair_.reset();
    if (keys.set.is_closed()) {
        own.status_key = status_certificate(folders_).value_or(Certificate{}).public_key;
        auto pair = read_ring_pair(folders_, keys.set.server());
        // As on a single machine, keep using the loaded pair if its file becomes unreadable.
        if (pair) pair_ = std::move(*pair);
        else if (pair.error().code == ErrorCode::bad_configuration) pair_.reset();
        if (!pair_) own.warning = pair.error().message();
    }
    if (is_new_error(pair_error_, own.warning)) {
        if (own.warning.empty()) log_info("this node accepts clients again");
        else log_error("this node rejects all clients: {}", own.warning);
    }
    return own;
}

bool KeySync::hand_over(const SharedKeys& keys, const std::vector<ClientFile>& secrets) {
    ClientKeys next;
    next.needed = keys.set.is_closed() || !secrets.empty();
    next.own = pair_;
    next.complete = pair_.has_value();  // if the ring's key pair is missing, clients are told to retry
    std::vector<std::string> secret_keys;
    for (const auto& file : secrets) {
        secret_keys.push_back(file.rights ? file.key : "");
        if (file.rights && !keys.set.removed.contains(file.key)) next.clients[file.key] = {file.name, *file.rights};
    }
    if (started_ && keys == handed_ && secret_keys == handed_secrets_) return true;
    for (const auto& [key, entry] : keys.set.entries) {
        const auto rights = rights_of(certificate_of(key, entry), entry.name);
        if (rights && entry.name != closing_entry) next.clients[key] = {entry.name, *rights};
    }
    if (!pair_) next.clients.clear();
    for (const auto& [index, holder] : keys.nodes) {
        if (!holder.status_key.empty()) next.status_keys.insert(holder.status_key);
        if (!holder.warning.empty()) next.warnings[holder.node] = warning_of(holder);
    }
    handed_ = keys;
    handed_secrets_ = std::move(secret_keys);
    std::unique_lock lock{mutex_};
    next.until = served_.until;
    served_ = std::move(next);
    taken_ = !started_;
    key_updates_.put({});
    return moved_.wait(lock, stop_.get_token(), [this] { return taken_; });
}

void KeySync::hold_lease_until(Clock::time_point until) {
    warn_at_ = until;
    const std::lock_guard lock{mutex_};
    served_.until = until;
    key_updates_.put({});
}

void KeySync::store(const SharedKeys& keys, const std::map<std::string, KeySet>& changes) {
    const auto stored = [&]() -> Result<void> {
        // Write `.anel/keys` before the client key files. If we crashed with only the client files written, the next
        // startup would assume that those keys had been created locally.
        ANEL_TRY(write_shared_keys(folders_, keys));
        const auto changed = ANEL_TRY(show_keys(folders_, keys.set));
        if (!changed.empty() && keys.set == stored_.set) {
            log_warning(
                "manual changes to the key files of {} in .anel/clients were reverted: use anel key to manage keys on "
                "several machines",
                join(changed, ", "));
        } else if (!changed.empty()) {
            log_info("the keys of {} were updated from the ring", join(changed, ", "));
        }
        stored_ = keys;
        for (const auto& [name, change] : changes) ANEL_TRY(remove_key_change(folders_, name));
        return {};
    }();
    std::optional<Error> warning;
    if (!stored) {
        warning = Error{stored.error().code,
                        std::format("{} cannot store key changes ({}), but this node is using the newest keys",
                                    folders_.path.string(), stored.error().message()),
                        "free some space there, or fix the reported error; until then run anel key on another machine"};
    }
    options_.warnings->set("keys in the folder", warning);
}

/// Removes this node's entry from the shared value. If this fails, the next key change has to wait for this node's
/// lease to expire.
void KeySync::leave() {
    constexpr int tries_max = 10;
    for (int tries = 0; tries < tries_max; ++tries) {
        const auto seen = value_.read();
        auto keys = seen.and_then([](const SharedValue::Versioned& one) { return parse_shared_keys(one.text); });
        if (!keys || keys->nodes.erase(index_) == 0) return;
        if (value_.replace(seen->position, to_text(*keys)).value_or(true)) return;
    }
}

}  // namespace anel
