// Connects and authenticates to one NATS server, using TLS, certificates, passwords, JWTs or nkeys.
#pragma once

#include <chrono>
#include <string>
#include <utility>

#include "common/base/result.hpp"
#include "store/replication/engine_address.hpp"
#include "store/replication/nats/nats_handles.hpp"

namespace anel {

/// What a `creds` file holds. The JWT is empty for a plain nkey.
struct NatsCredentials {
    std::string jwt;
    std::string seed;
};

/// Not thread-safe.
class NatsLogin {
public:
    explicit NatsLogin(EngineAddress address) : address_{std::move(address)} {}

    /// Makes one connection attempt, with the credentials that are on disk now. Returns null if the server does not
    /// respond. Fails with `unreachable` if the server rejects this node or its certificate is invalid, and with
    /// `bad_configuration` if a file is unusable or the server needs no login.
    /// @param server  one of EngineAddress::servers
    /// @param timeout  the login timeout. The connection is later closed if a write blocks for twice this long
    Result<NatsHandle> to(const std::string& server, std::chrono::milliseconds timeout);
    /// Tries to connect without credentials, because a server may announce a login and still let anybody in. Returns
    /// false if the server does not respond, and fails with `bad_configuration` if it accepts the connection. Servers
    /// on loopback always pass, and so do all with `allow_anonymous`.
    Result<bool> refuses_strangers(const std::string& server, std::chrono::milliseconds timeout) const;

private:
    EngineAddress address_;
    NatsCredentials credentials_;  ///< libnats asks for them at each login
    NatsOptions options_;          ///< reused while the files stay the same, because loading the system's CAs is slow
    std::string files_;            ///< the text from which the options were made
};

}  // namespace anel
