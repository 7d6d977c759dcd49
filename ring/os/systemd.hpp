// What a program needs to know and to say when systemd runs it. These are small protocols, so we need no libsystemd.
#pragma once

#include <vector>

namespace anel {

/// The descriptors that socket activation has passed to this process, as sd_listen_fds(3) describes.
[[nodiscard]] std::vector<int> activated_sockets();

/// Tells the service manager that the start has succeeded, as sd_notify(3) describes. Does nothing if none has asked.
void notify_ready();

/// Whether standard error leads to the journal (JOURNAL_STREAM in systemd.exec(5)). A child of a service inherits that
/// variable even if its output is redirected, so the variable alone does not tell.
[[nodiscard]] bool logs_to_journal();

}  // namespace anel
