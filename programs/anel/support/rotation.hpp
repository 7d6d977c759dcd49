// Has a running ring rotate output.txt, by opening and closing a session with a reserved client id.
#pragma once

#include <string>

#include "common/base/result.hpp"

namespace anel::command {

struct RotateOptions {
    std::string folder;
    std::string nodes;
    std::string key_file;
    double timeout_s = 30;
};

/// Ends the process after a signal that catch_signals() has caught. Fails like choose_ring(), with `bad_configuration`
/// if the key is unusable, or with `io_failed` if the ring refuses or does not answer.
/// @param command  its name, for the message after a signal
Result<void> rotate_now(const RotateOptions& options, const char* command);

}  // namespace anel::command
