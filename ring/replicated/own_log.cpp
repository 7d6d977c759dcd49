#include "ring/replicated/own_log.hpp"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "common/random_number.hpp"
#include "common/try.hpp"

namespace anel {

Result<Engine> open_own_log(const EngineAddress& address, const LocalCopy* copy, OutputFormat format) {
    if (copy == nullptr) return open_engine(address, LogStart{LedgerId{random_number()}, {}, 0}, format);
    const auto start = ANEL_TRY(copy->start_of_new_log());
    const auto folder = copy->folder().string();
    auto engine = open_engine(address, start, format);
    if (!engine && is_missing_log(engine.error()) && !ANEL_TRY(copy->has(FolderNote::follower))) {
        return unusable(
            fmt::format("{0} has a ring of its own, and the servers have no ledger {1}: leave ANEL_LEDGER out, or move "
                        "the ring to them with anel migrate {0} COPY..., and start the nodes on the copies",
                        folder, address.name));
    }
    while (!engine && is_missing_log(engine.error()) && ANEL_TRY(copy->has(FolderNote::newcomer))) {
        spdlog::warn(
            "ledger (ANEL_LEDGER): the servers have no ledger {} yet: check the name, and start the node on the first "
            "copy that anel migrate has made, which begins it",
            address.name);
        engine = open_engine(address, start, format);
    }
    if (engine && engine->start.id != copy->id()) {
        return unusable(fmt::format(
            "{0} is a copy of another ledger ({1:016x}, {2} has {3:016x}): check the name in ANEL_LEDGER. "
            "If it is right, give the node another folder, and keep this one: it may have the last copy of "
            "acked messages, which anel read {0} shows (SCALE.md, \"A folder that does not fit\"). But if that ledger "
            "was begun by mistake, on servers that had lost this one, see \"If the servers lose the log\" there",
            folder, copy->id().value, address.name, engine->start.id.value));
    }
    return engine;
}

}  // namespace anel
