#include "programs/aneld/folder_backend.hpp"
#include "common/base/try.hpp"
#include "programs/aneld/nats/health_monitor.hpp"
#include "ring/ledger/register_files.hpp"
#include "store/keys/client_folder.hpp"

namespace anel {
namespace {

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

}  // namespace

std::unique_ptr<Backend> make_folder_backend(const Settings& settings) {
    return std::make_unique<FolderBackend>(settings);
}

}  // namespace anel
