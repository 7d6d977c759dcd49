// Has a running ring rotate output.txt, by opening and closing a session with a reserved client id.
#pragma once

#include <string>

#include "common/base/result.hpp"
#include "programs/anel/support/chosen_ring.hpp"
#include "store/keys/one_time_key.hpp"

namespace anel::command {

struct RotateOptions {
    std::string folder;
    std::string nodes;
    std::string key_file;
    double timeout_s = 30;
};

/// Proves write access to the data folder, unless --key was given. ANEL_KEY is only a fallback, because it usually names a
/// key for sending.
/// Leaves the data folder (privilege.hpp). Fails like OneTimeKey::announce().
Result<std::optional<OneTimeKey>> prove_write_access(const RotateOptions& options, const ChosenRing& ring);

/// Ends the process after a signal that catch_signals() has caught. Fails like choose_ring(), with `bad_configuration`
/// if the key is unusable, or with `io_failed` if the ring refuses or does not answer.
/// @param command  its name, for the message after a signal
Result<void> rotate_now(const RotateOptions& options, const char* command);

}  // namespace anel::command
