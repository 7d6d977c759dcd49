// What `anel doctor` checks if ANEL_LEDGER is set.
#include "programs/anel/doctor/checks.hpp"
#include "ring/ledger/ledger_file.hpp"
#include "store/replication/replica/own_log.hpp"

namespace anel::command::doctor {
namespace {

/// Checks whether the data folder belongs to the ledger on the NATS servers. Returns nullopt if it does, or if the
/// folder is unreadable, which check_volume() reports.
std::optional<Mismatch> mismatch_in(const std::string& data, const std::string& name,
                                    std::optional<LedgerId> on_servers) {
    const auto folders = DataFolder::open(data, Intent::inspect);
    const auto file = folders ? LedgerFile::open(*folders, false) : std::nullopt;
    if (!file || !*file) return std::nullopt;
    return mismatch_of(*folders, (*file)->identity().id, name, on_servers).value_or(std::nullopt);
}

}  // namespace

Finding check_ledger(const Settings& settings) {
    const auto engine = engine_address_of(settings);
    const auto where = hide_passwords(settings.ledger);
    const auto found = check_servers(engine);
    if (!found) return {Level::fail, "ledger", where, found.error().message()};
    if (const auto mismatch = mismatch_in(settings.data, engine.name, found->ledger)) {
        return {mismatch->passes ? Level::warn : Level::fail, "ledger", where,
                mismatch->text + (found->warnings.empty() ? "" : ". ") + found->warnings};
    }
    if (!found->warnings.empty()) return {Level::warn, "ledger", where, found->warnings};
    return {Level::ok, "ledger", where,
            "the servers accept this node, run a supported version, and sync before acknowledging"};
}

}  // namespace anel::command::doctor
