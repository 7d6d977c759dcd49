// The TLS certificate of a server, which may be renewed while the server runs.
#pragma once

#include "common/http/reloaded_file.hpp"
#include "common/http/stream.hpp"

namespace anel::web {

class ServerCertificate {
public:
    /// The two PEM files may be the same file.
    ServerCertificate(const std::string& chain_file, const std::string& key_file)
        : chain_{chain_file}, key_{key_file} {}
    /// Loads the files if they have changed. Fails with `bad_configuration`. It must succeed once before current().
    [[nodiscard]] Result<void> reload();

    /// Returns the context for a new connection. If the files have become unusable, logs a warning and keeps the last
    /// good pair, because a renewal does not replace both files atomically.
    [[nodiscard]] asio::ssl::context& current();

private:
    ReloadedFile chain_;
    ReloadedFile key_;
    std::unique_ptr<asio::ssl::context> context_;
};

}  // namespace anel::web
