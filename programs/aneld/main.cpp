// `aneld`: a node of a ring.
#include <print>

#include "common/base/try.hpp"
#include "common/os/log.hpp"
#include "programs/aneld/backend.hpp"
#include "programs/aneld/nats/health_monitor.hpp"
#include "programs/aneld/run_node.hpp"
#include "programs/shared/settings/command_line.hpp"
#include "ring/ledger/register_files.hpp"
#include "store/keys/client_folder.hpp"

namespace anel {
namespace {

/// The backend for a ring on one machine, where all nodes share the data folder.
class FolderBackend final : public Backend {
public:
    explicit FolderBackend(const Settings& settings) : wanted_id_{settings.id} {}

    Result<Opened> open(const LedgerOptions& options, Signals&) override {
        ledger_ = ANEL_TRY(FileLedger::open(options));
        nodes_ = ANEL_TRY(RegisterFiles::open(options.folder));
        const auto self = ANEL_TRY(nodes_->take_id(wanted_id_));
        clients_.emplace(options.folder);
        return Opened{self, ledger_->format(), ledger_->rotation(), ledger_->manifest()};
    }
    std::unique_ptr<HealthMonitor> finish_startup(const MonitorParts&) override { return nullptr; }

    Ledger& ledger() override { return *ledger_; }
    NodeRegister& nodes() override { return *nodes_; }

    Result<void> check_path() override { return ledger_->check_path(); }
    OutputRotation reload_rotation() override {
        // Ignore unreadable settings here, because the retention thread reports them.
        if (const auto stored = read_settings(ledger_->folders())) ledger_->set_rotation(stored->rotation_in_force());
        return ledger_->rotation();
    }

    ClientKeys read_keys() override { return clients_->read(); }
    int keys_descriptor() const override { return clients_->descriptor(); }

private:
    std::optional<NodeId> wanted_id_;
    std::unique_ptr<FileLedger> ledger_;
    std::optional<RegisterFiles> nodes_;
    std::optional<ClientFolder> clients_;
};

std::unique_ptr<Backend> make_folder_backend(const Settings& settings) {
    return std::make_unique<FolderBackend>(settings);
}

}  // namespace
}  // namespace anel

int main(int argc, char** argv) {
    using namespace anel;
    const auto asked = read_command_line({argv + 1, argv + argc});
    if (!asked) return report_exit(exit_status_of(asked.error()));
    if (!asked->print.empty()) {
        std::print("{}", asked->print);
        return 0;
    }
    const auto& settings = asked->settings;
    return report_exit(settings.ledger.empty() ? run_node(settings, make_folder_backend)
                                               : run_replicated_node(settings));
}
