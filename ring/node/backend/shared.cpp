#include "ring/node/backend/shared.hpp"

#include <fmt/format.h>

#include "common/endpoint.hpp"
#include "common/try.hpp"
#include "ring/node/settings/own_address.hpp"
#include "ring/os/log.hpp"
#include "ring/services/replicated/log_ledger.hpp"
#include "ring/services/replicated/own_log.hpp"
#include "ring/services/replicated/shared_rotation.hpp"

namespace anel {
namespace {

/// If the servers do not tell, the folder's rotation will do: no promise depends on where files begin.
Result<OutputRotation> rotation_of_ring(SharedValue& value, const Folders& folders) {
    constexpr int attempts = 3;
    auto shared = share_rotation(value, folders);
    for (int attempt = 1; !shared && attempt < attempts; ++attempt) shared = share_rotation(value, folders);
    if (!shared) log_warning("this node rotates as its own folder says: {}", shared.error().message());
    FileSystem files;
    return read_rotation(files, folders);
}

}  // namespace

Result<Shared> share_folder(const Settings& settings, const LedgerOptions& options) {
    auto ledger = ANEL_TRY(FileLedger::open(options));
    auto nodes = ANEL_TRY(RegisterFiles::open(options.folder));
    const auto self = ANEL_TRY(nodes.take_id(settings.id));
    const auto check_path = [files = ledger.get()] {
        return files->check_path().map([files] { files->leave_removed_output(); });
    };
    const auto reload_rotation = [opened = ledger.get()] {
        FileSystem files;
        // The retention thread reports settings that cannot be read.
        if (const auto stored = read_settings(files, opened->folders()))
            opened->set_rotation(stored->rotation_in_force());
        return opened->rotation();
    };
    const auto format = ledger->format();
    const auto rotation = ledger->rotation();
    return Shared{.ledger = std::move(ledger),
                  .nodes = std::make_unique<RegisterFiles>(std::move(nodes)),
                  .check_path = check_path,
                  .reload_rotation = reload_rotation,
                  .self = self,
                  .format = format,
                  .rotation = rotation};
}

Result<Shared> share_log(const Settings& settings, const LedgerOptions& options, SlowStart& slow) {
    const auto address = *parse_engine_address(settings.ledger);
    const auto own = ANEL_TRY(LocalCopy::id_of(options.folder).map_error(with_hint_for_replica));
    LocalCopy::Options copy_options{.folder = options.folder,
                                    .id = own.value_or(LedgerId{}),
                                    .format = options.format,
                                    .settings = options.settings,
                                    .checkpoint_bytes = settings.node.checkpoint_bytes,
                                    .checkpoint_rounds = settings.node.checkpoint_rounds,
                                    .sync_took = options.sync_took,
                                    .boot = {}};
    std::unique_ptr<LocalCopy> copy;
    if (own) copy = ANEL_TRY(LocalCopy::open(copy_options).map_error(with_hint_for_replica));
    slow.waits_for("the servers of ANEL_LEDGER");
    auto engine = ANEL_TRY(open_own_log(address, copy.get(), options.format));
    copy_options.id = engine.start.id;
    copy_options.format = engine.format;
    if (!copy) copy = ANEL_TRY(LocalCopy::open(copy_options));
    const auto rotation = ANEL_TRY(rotation_of_ring(*engine.rotation, copy->folders()));
    const auto check_path = [files = copy.get()] { return files->check_path(); };  // the ledger will own the copy
    slow.waits_for("the servers of ANEL_LEDGER to take an entry, and to give out earlier ones");
    auto ledger = ANEL_TRY(LogLedger::open(std::move(engine.log), std::move(copy), engine.start,
                                           {.rotation = rotation, .durable = options.durable}));
    slow.waits_for("the servers of ANEL_LEDGER to pass on its claim to an id");
    const auto self = ANEL_TRY(engine.nodes->take_id(settings.id));
    slow.waits_for("the ring's keys, from the servers of ANEL_LEDGER");
    auto key_sync =
        ANEL_TRY(KeySync::start(*engine.keys, {.folder = settings.data, .self = self, .warnings = engine.warnings}));
    return Shared{.ledger = std::move(ledger),
                  .nodes = std::move(engine.nodes),
                  .check_path = check_path,
                  .warnings = engine.warnings,
                  .self = self,
                  .format = engine.format,
                  .rotation = rotation,
                  .watch = engine.watch,
                  .ask_copies = engine.ask_copies,
                  .key_value = std::move(engine.keys),
                  .key_sync = std::move(key_sync)};
}

Result<RegisterFiles> register_in_folder(const Settings& settings, const std::string& bind_host, Registration at) {
    for (auto* address : {&at.nodes, &at.clients}) {
        *address = to_text({host_nearby(bind_host), parse_endpoint(*address).value_or(Endpoint{}).port});
    }
    auto files = ANEL_TRY(RegisterFiles::open(settings.data));
    ANEL_TRY(files.take_id(std::nullopt));
    ANEL_TRY(files.register_node(at));
    return files;
}

ClientKeys Shared::read_ring_keys() const {
    auto keys = key_sync->read();
    for (NodeId node{0}; node.value < limits::nodes_max; node = node.next()) {
        const auto warning = keys.warnings.find(node.value);
        const bool tells = warning != keys.warnings.end() && node != self && nodes->known().contains(node);
        warnings->set(fmt::format("keys of {}", node.value),
                      tells ? std::optional{Error{ErrorCode::bad_configuration, warning->second}} : std::nullopt);
    }
    return keys;
}

}  // namespace anel
