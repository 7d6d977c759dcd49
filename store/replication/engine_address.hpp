// Parses the address of a replicated ledger from the `ledger` setting.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.hpp"

namespace anel {

/// "nats://a:4222,b:4222,c:4222/orders" has three servers and the name "orders". Options may follow, as in
/// "tls://a,b,c/orders?ca=/etc/anel/ca.pem&unchecked". File paths are absolute, or empty if unset.
struct EngineAddress {
    std::string scheme;  ///< "nats" or "tls"
    /// URLs such as "nats://a:4222"; never print them, as they may contain credentials.
    std::vector<std::string> servers;
    std::string name;  ///< the ledger's name: letters, digits, - and _
    /// Skips the check that the servers sync each write before acking it.
    bool unchecked = false;
    bool allow_anonymous = false;  ///< accepts servers beyond loopback that need no login
    std::string ca{};              ///< the CA file for verifying the servers
    std::string cert{};            ///< this node's certificate file
    std::string key{};             ///< the private key file, unless `cert` contains the key
    std::string creds{};           ///< a file with a user's JWT and seed, or only an nkey seed
};
[[nodiscard]] std::optional<EngineAddress> parse_engine_address(std::string_view text);

/// Whether an engine supports the address's scheme.
[[nodiscard]] inline bool has_engine(const EngineAddress& address) {
    return address.scheme == "nats" || address.scheme == "tls";
}

/// "nats://me:secret@a:4222" becomes "a:4222".
[[nodiscard]] std::string_view without_login(std::string_view server);

/// Redacts an address for display: "nats://me:secret@a:4222/orders" becomes "nats://***@a:4222/orders". A token before
/// the @ is hidden, too. The text need not be a valid address.
[[nodiscard]] std::string hide_passwords(std::string_view text);

/// The error of a program that is given an address, but was linked without NATS.
[[nodiscard]] inline Error built_without_nats() {
    return {
        ErrorCode::bad_configuration, "this program was built without NATS",
        "run ./dev build in your clone, rebuild the Compose demo with ANEL_BUILD_PROGRAMS=all, or install the package"};
}

}  // namespace anel
