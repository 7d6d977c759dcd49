// Runs a Session with a real thread, sockets and clock. All protocol decisions are made by the session.
#pragma once

#include <atomic>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <type_traits>

#include <zmq.hpp>

#include "anel/client.hpp"
#include "client/src/checks.hpp"
#include "client/src/fork_guard.hpp"
#include "client/src/links.hpp"
#include "client/src/outage_warning.hpp"
#include "client/src/session/session.hpp"
#include "common/base/descriptor.hpp"

namespace anel::client {

class Shell : public ForkGuard {
public:
    /// Fails with `bad_configuration` for an invalid option or key, or with `io_failed` if the system has run out of
    /// threads or descriptors.
    /// @param claim  only set by a Producer
    static Result<ProcessLocal<Shell>> start(Options options, const std::optional<Claim>& claim = {});
    Shell(Options options, std::optional<Key> key, const std::optional<Claim>& claim);
    /// Unless close() was called, waits for the pending acks, and warns of messages that have none.
    ~Shell();
    Shell(const Shell&) = delete;
    Shell& operator=(const Shell&) = delete;

    /// Queues messages, stopping at the first one that is too large.
    /// @param callback  receives the outcome of the last accepted message
    /// @param awaited_until  set if the caller will wait for the outcome until this time. The same deadline applies to
    /// waiting for room in the window.
    /// @param is_prompt  see Regrouping
    /// @return the ordinals of the accepted messages, or the reason why the first message was refused
    std::expected<Taken, Refused> push(std::span<const std::string_view> payloads, Timestamp timestamp,
                                       Callback callback,
                                       std::optional<std::chrono::steady_clock::time_point> awaited_until = {},
                                       bool is_prompt = false);
    /// See post_keyed().
    std::expected<Ordinal, Refused> push_keyed(const IdempotencyKey& key, const std::vector<Message>& messages);
    Outcome send(std::string_view payload, Timestamp timestamp, std::chrono::milliseconds deadline);
    Outcome send_keyed(const IdempotencyKey& key, const Message& message, std::chrono::milliseconds deadline);
    bool wait_for_capacity(std::chrono::milliseconds deadline);
    /// Waits until a node accepts the session, or the session fails. Fails with `timeout`. Only works if a Claim
    /// was passed to start().
    Expected<void> wait_for_welcome(std::chrono::milliseconds deadline);
    Expected<void> flush(std::chrono::milliseconds deadline);
    bool close(std::chrono::milliseconds deadline, OnClose on_close);

    const std::string& client_id() const { return options_.client_id; }
    /// Calls one of the session's accessors. Returns an empty value in a forked child.
    template <class Value>
    std::decay_t<Value> get(Value (Session::*accessor)() const) {
        if (is_inherited()) return {};
        const std::lock_guard lock{mutex_};
        return (session_.*accessor)();
    }
    std::optional<ClientError> ended();
    std::optional<ClientError> last_error() { return is_inherited() ? ForkGuard::error() : get(&Session::last_error); }
    SessionState session_state() { return get(&Session::snapshot); }

private:
    template <class Condition>
    Expected<void> wait_for(std::chrono::milliseconds deadline, Condition condition);
    std::optional<Refused> wait_for_admission(std::string_view payload,
                                              std::optional<std::chrono::steady_clock::time_point> until,
                                              std::unique_lock<std::mutex>& lock);
    Outcome send_and_wait(std::chrono::milliseconds deadline, const auto& add);
    void send_added(Ordinal last, std::optional<std::chrono::steady_clock::time_point> awaited_until,
                    std::unique_lock<std::mutex> lock);
    Outcome wait_for_outcome(std::future<Outcome> future, std::chrono::steady_clock::time_point until);
    void run();
    bool send_alone(Ordinal ordinal, std::optional<std::chrono::steady_clock::time_point> awaited_until);
    void await_ack(Duration at_most);
    [[nodiscard]] bool is_own_thread() const { return std::this_thread::get_id() == thread_id_; }
    [[nodiscard]] std::chrono::steady_clock::time_point end_of_wait(std::chrono::milliseconds deadline) const;
    void receive();
    void step(const Input& input, LinkNumber link = 0) { step(input, link, std::unique_lock{mutex_}); }
    void step(const Input& input, LinkNumber link, std::unique_lock<std::mutex> lock);
    void perform_all(const Actions& actions, std::unique_lock<std::mutex> lock);
    void perform(const Action& action);
    void deliver(const Settled& run);
    void deliver_loss(const Lost& lost);
    void wake();
    int poll_milliseconds(bool was_woken);
    [[nodiscard]] Instant session_time() const;

    const Options options_;
    /// Guards all members that are not guarded by `mutex_`. The client's thread holds it except while sleeping. User
    /// threads only use try_lock, so they are not blocked by callbacks, which run with this mutex held.
    std::mutex link_mutex_;
    std::shared_ptr<zmq::context_t> context_;
    Descriptor wake_fd_;
    std::atomic<bool> woken_{false};
    Links links_;
    Instant asleep_until_{};   ///< the latest session_time() at which the client's thread will wake up
    Duration in_callbacks_{};  ///< the total time spent in callbacks
    /// A reply that await_ack() read, but that the client's background thread must handle.
    std::optional<Input> pending_input_;
    OutageWarning outage_{options_.on_warning};

    std::mutex mutex_;  ///< guards everything below
    std::condition_variable changed_;
    Session session_;
    std::map<Ordinal, Callback> callbacks_;
    std::size_t undelivered_ = 0;          ///< Settled ranges that have not yet been passed to callbacks
    std::size_t unreported_failures_ = 0;  ///< failed messages whose outcome went to no callback
    bool leave_requested_ = false;
    bool stopping_ = false;
    bool ended_ = false;
    bool bye_durable_ = false;
    bool any_unknown_ = false;                ///< at least one message was reported as Unknown or Lost
    std::atomic<std::thread::id> thread_id_;  ///< stored separately, because close() modifies `thread_`
    std::once_flag joined_;
    std::thread thread_;
};

}  // namespace anel::client
