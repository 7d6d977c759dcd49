// The TLS certificate of a server, which may be renewed while the server runs.
#pragma once

#include "common/http/reloaded_file.hpp"
#include "common/http/stream.hpp"

namespace anel::web {

class ServerCertificate {
public:
    /// Loads the two PEM files, which may be the same file. Fails with `bad_configuration`.
    static Result<ServerCertificate> load(const std::string& chain_file, const std::string& key_file);

    /// Returns the context for a new connection. If the files have become unusable, logs a warning and keeps the last
    /// good pair, because a renewal does not replace both files atomically.
    [[nodiscard]] asio::ssl::context& current();

private:
    ServerCertificate(const std::string& chain_file, const std::string& key_file)
        : chain_{chain_file}, key_{key_file} {}
    Result<void> reload();

    ReloadedFile chain_;
    ReloadedFile key_;
    std::unique_ptr<asio::ssl::context> context_;
};

}  // namespace anel::web
