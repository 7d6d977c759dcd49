// Gets the session of `anel send --resume` back, and learns from its count which messages are in the ledger.
#pragma once

#include <functional>
#include <memory>

#include "client/client.hpp"
#include "client/session/pinned.hpp"
#include "ring/command/send/state_file.hpp"

namespace anel::command {

class Takeover {
public:
    /// Called again and again while no node answers. An error ends the wait.
    using Waiting = std::function<Result<void>(const client::Client&)>;

    Takeover(client::Options options, StateFile& file, SendState& state, Waiting waiting);

    /// First asks whether the session still has an instance of this state, which disturbs nobody. Then takes it over as a
    /// new instance, so that its count stands still, and settles the state by that count.
    /// `bad_configuration`: the count would not tell which lines are in the ledger. The text says what to do.
    [[nodiscard]] Result<std::unique_ptr<client::Client>> run();

private:
    [[nodiscard]] Result<std::unique_ptr<client::Client>> greet(client::Pinned::Purpose purpose, Instance instance,
                                                                Round birth);
    [[nodiscard]] Result<void> check_owner();
    [[nodiscard]] Result<void> check_count(ClientSequence last) const;

    client::Options options_;
    StateFile& file_;
    SendState& state_;
    Waiting waiting_;
};

/// Says why a pinned client has ended, and how to go on.
[[nodiscard]] tl::unexpected<Error> session_is_over(const client::Refused& ended, const SendState& state,
                                                    const StateFile& file);

}  // namespace anel::command
