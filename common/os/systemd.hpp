// Integration with systemd. The protocols are simple enough that we do not need libsystemd.
#pragma once

#include <vector>

namespace anel {

/// The descriptors that socket activation has passed to this process, as sd_listen_fds(3) describes.
[[nodiscard]] std::vector<int> activated_sockets();

/// Notifies the service manager that startup has succeeded (sd_notify(3)). Does nothing if NOTIFY_SOCKET is unset.
void notify_ready();

/// Whether standard error is connected to the journal (JOURNAL_STREAM in systemd.exec(5)). A child of a service
/// inherits that variable even if its output is redirected, so the variable alone is not enough.
[[nodiscard]] bool logs_to_journal();

}  // namespace anel
