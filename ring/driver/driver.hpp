// The driver passes inputs to the core, and sees to it that the resulting actions are performed in order. aneld, the
// example and the simulator all use it, each in a loop of its own:
//
//     wait for a socket, an answer from the ledger, or next_wakeup()
//     begin_cycle()
//     step() for each input that has arrived
//     end_cycle()
//
// ring/example/small_node.cpp is the shortest such loop.
#pragma once

#include <deque>
#include <optional>

#include "ring/core/node.hpp"
#include "ring/driver/ledger_queue.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

/// What the ledger's threads deliver to the main loop: inputs such as BecameDurable, or a fatal error.
using LedgerAnswers = Mailbox<Result<Input>>;

/// All functions can fail like those of Ledger or of the Host. After an error, exit or call leave_now().
class Driver {
public:
    /// The program around the driver, which owns the core, the clock and the network. Its functions must not call the
    /// driver.
    class Host {
    public:
        virtual ~Host() = default;
        /// Calls Node::step() with the current time.
        [[nodiscard]] virtual Actions step_core(const Input& input) = 0;
        /// Receives every action, but leaves those for the ledger to the driver.
        [[nodiscard]] virtual ActionOutcome perform(Action& action) = 0;
        /// Fails if the data folder was moved or replaced, because readers would not see the messages that we ack.
        virtual Result<void> check_folder() = 0;
        /// May call Node::drop_keys(), to save memory.
        virtual void drop_keys() {}
    };

    Driver(Host& host, const Node& node, LedgerQueue& ledger, LedgerAnswers& answers)
        : host_{host}, node_{node}, ledger_{ledger}, answers_{answers} {}

    /// Returns when the next cycle must begin, even if nothing arrives.
    [[nodiscard]] Instant next_wakeup() const;

    /// Checks the folder once a second, and passes the ledger's answers to the core.
    /// @param has_answers  true if the mailbox's descriptor is readable
    Result<void> begin_cycle(Instant now, bool has_answers);
    /// Passes one input to the core and performs its actions, and then does the same for their outcomes.
    Result<void> step(Input input);
    /// Fires the core's timers, and starts one sync for all the rounds that were written in this cycle.
    Result<void> end_cycle(Instant now);

    /// Leaves the ring without finishing the accepted messages, for a node that stays up although its disk has failed.
    /// From now on, the driver does not use the ledger, and ignores errors. To the ledger, this is a crash.
    void leave_now();

private:
    /// Steps the core until no input or action is left.
    Result<void> take_inputs();
    /// Reads the snapshot that the ledger has left unread.
    Result<void> complete(History& history);
    Result<void> perform(Action& action);
    Result<void> perform_on_ledger(Action& action);
    Result<void> check_folder();
    Result<void> check_history();
    Result<void> start_sync();
    Result<void> ask_ledger(LedgerAction action);
    Result<void> take_answers();
    Result<void> queue(ActionOutcome&& outcome);

    Host& host_;
    const Node& node_;
    LedgerQueue& ledger_;
    LedgerAnswers& answers_;

    std::deque<Input> inputs_;   ///< those that the core has yet to see
    Actions actions_;            ///< those of the last step, so that leave_now() can finish them after an error
    std::size_t performed_ = 0;  ///< how many of `actions_` have been performed
    /// The sync that has been put off. It names the newest round, and also makes all earlier ones durable.
    std::optional<SyncRounds> unsynced_;
    Instant check_folder_at_{};
    bool has_left_ = false;  ///< see leave_now()
};

}  // namespace anel
