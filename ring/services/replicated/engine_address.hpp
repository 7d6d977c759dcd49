// Where a replicated ledger is, as the setting `ledger` says it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace anel {

/// "nats://a:4222,b:4222,c:4222/orders" has three servers and the name "orders". Options may follow, as in
/// "tls://a,b,c/orders?ca=/etc/anel/ca.pem&unchecked". Files have absolute paths; empty: there is none.
struct EngineAddress {
    std::string scheme;                ///< "nats" or "tls": which engine it is, and how to reach it
    std::vector<std::string> servers;  ///< "nats://a:4222", ..., perhaps with a login: not to be shown
    std::string name;                  ///< of the ledger: letters, digits, - and _
    /// Nodes do not ask the servers whether an ack of theirs means that a message is on the disk.
    bool unchecked = false;
    std::string ca{};     ///< the file with the authority that has signed the servers' certificates
    std::string cert{};   ///< with this node's certificate
    std::string key{};    ///< with the secret key of that, unless it is in the same file
    std::string creds{};  ///< with a user's JWT and seed, or the seed of an nkey alone
};
[[nodiscard]] std::optional<EngineAddress> parse_engine_address(std::string_view text);

/// "nats://me:secret@a:4222" becomes "a:4222".
[[nodiscard]] std::string_view without_login(std::string_view server);

/// An address as people may see it: "nats://me:secret@a:4222/orders" becomes "nats://***@a:4222/orders". A token before
/// the @ is hidden, too. The text need not be a valid address.
[[nodiscard]] std::string hide_passwords(std::string_view text);

}  // namespace anel
