// Where a replicated ledger is, as the setting `ledger` says it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace anel {

/// "nats://a:4222,b:4222,c:4222/orders" has three servers and the name "orders". With "?unchecked" at the end, nodes do
/// not ask the servers whether an ack of theirs means that a message is on the disk.
struct EngineAddress {
    std::string scheme;                ///< "nats": which engine it is
    std::vector<std::string> servers;  ///< "nats://a:4222", ...
    std::string name;                  ///< of the ledger: letters, digits, - and _
    bool unchecked = false;
};
[[nodiscard]] std::optional<EngineAddress> parse_engine_address(std::string_view text);

/// An address as people may see it: "nats://me:secret@a:4222/orders" becomes "nats://***@a:4222/orders". A token before
/// the @ is hidden, too. The text need not be a valid address.
[[nodiscard]] std::string hide_passwords(std::string_view text);

}  // namespace anel
