// The TLS certificate of a server, which may be renewed while the server runs.
#pragma once

#include "ring/services/http/reloaded_file.hpp"
#include "ring/services/http/stream.hpp"

namespace anel::web {

class ServerCertificate {
public:
    /// Both files are PEM, and may be the same. `bad_configuration`.
    [[nodiscard]] static Result<ServerCertificate> load(const std::string& chain_file, const std::string& key_file);

    /// For a new connection. If the files have changed and cannot be used, it logs a warning and keeps the last good
    /// pair: a renewal replaces two files, one after the other.
    [[nodiscard]] asio::ssl::context& current();

private:
    ServerCertificate(const std::string& chain_file, const std::string& key_file)
        : chain_{chain_file}, key_{key_file} {}
    [[nodiscard]] Result<void> reload();

    ReloadedFile chain_;
    ReloadedFile key_;
    std::unique_ptr<asio::ssl::context> context_;
};

}  // namespace anel::web
