#include "store/replication/replica/own_log.hpp"

#include <format>

#include "common/base/random_number.hpp"
#include "common/base/try.hpp"
#include "common/os/log.hpp"

namespace anel {

Result<std::optional<Mismatch>> mismatch_of(const DataFolder& folders, LedgerId own, const std::string& name,
                                            std::optional<LedgerId> on_servers) {
    const auto folder = folders.path.string();
    if (on_servers == own) return std::nullopt;
    if (on_servers) {
        return Mismatch{std::format(
            "{0} is a copy of another ledger ({1:016x}, {2} has {3:016x}): check the name in ANEL_LEDGER. If it is "
            "correct, give the node another folder, and keep this one because it may have the last copy of acked "
            "messages; read them with anel read {0} (reference/machines.md, \"A folder that does not fit\"). If the "
            "servers lost this ledger and the new one was created by mistake, see \"If the servers lose the log\" on "
            "the same page",
            folder, own.value, name, on_servers->value)};
    }
    const auto role = ANEL_TRY(folders.role());
    if (role == DataFolder::Role::founder) return std::nullopt;
    if (!folders.is_replicated()) {
        return Mismatch{
            std::format("{0} belongs to a standalone ring, and the servers have no ledger {1}: unset ANEL_LEDGER, or "
                        "move the ring to the servers with anel migrate {0} COPY..., and start the nodes on the "
                        "copies",
                        folder, name)};
    }
    if (role == DataFolder::Role::newcomer) {
        return Mismatch{
            std::format("the servers have no ledger {} yet, so a node here will wait: check the name, and create the "
                        "ledger by starting a node on the first copy that anel migrate made",
                        name),
            true};
    }
    return Mismatch{
        std::format("the servers have no ledger {}, but {} belongs to a replicated ledger: check the name. If it is "
                    "correct, {}",
                    name, folder, keep_folder_hint),
        false, ErrorCode::bad_configuration};
}

Result<Engine> open_own_log(const EngineAddress& address, const LocalReplica* replica, OutputFormat format) {
    if (replica == nullptr) return open_engine(address, LogStart{LedgerId{random_number()}, {}, 0}, format);
    const auto start = ANEL_TRY(replica->start_of_new_log());
    while (true) {
        auto engine = open_engine(address, start, replica->format());
        if (!engine && engine.error().code != ErrorCode::log_missing) return engine;
        const auto on_servers = engine ? std::optional{engine->start.id} : std::nullopt;
        const auto mismatch = ANEL_TRY(mismatch_of(replica->folders(), replica->id(), address.name, on_servers));
        if (!mismatch) return engine;
        if (!mismatch->passes) return failure(mismatch->code, mismatch->text);
        log_warning("ledger (ANEL_LEDGER): {}", mismatch->text);
    }
}

}  // namespace anel
