// What the NATS servers have said about their settings. An answer holds until its server restarts, so a monitoring port
// that is slow or cut off for a while changes nothing.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "store/replication/nats/nats_pages.hpp"

namespace anel {

/// Not thread-safe.
class KnownServers {
public:
    /// @param connection  must outlive this object
    KnownServers(std::string ca, const NatsConnection& connection, std::map<std::string, ServerFacts> by_name = {})
        : pages_{std::move(ca), connection}, by_name_{std::move(by_name)} {}

    /// Finds out which servers have restarted, and reads the monitoring pages of those that are not known. This takes
    /// a few seconds if a server is silent.
    /// @param listed  the servers in ANEL_LEDGER
    /// @param wanted  the names of the servers that matter, or none for all. If `listed` lacks one, the addresses that
    ///     the cluster advertises are tried too
    void refresh(const std::vector<std::string>& listed, const std::set<std::string>& wanted);

    [[nodiscard]] const std::map<std::string, ServerFacts>& by_name() const { return by_name_; }
    [[nodiscard]] std::set<std::string> ids() const;
    /// Whether this server has answered in the last refresh().
    [[nodiscard]] bool has_answered(const std::string& name) const { return answered_.contains(name); }
    /// An error message for each page that the last refresh() could not read.
    [[nodiscard]] const std::vector<std::string>& silent() const { return silent_; }

private:
    void ask(const std::vector<std::string>& servers);

    NatsPages pages_;
    std::map<std::string, ServerFacts> by_name_;
    std::set<std::string> asked_;  ///< host:port
    std::set<std::string> answered_;
    std::vector<std::string> silent_;
};

}  // namespace anel
