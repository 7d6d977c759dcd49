#include "store/retention/folder_checks.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "store/read/folder_reader.hpp"

namespace anel {
namespace {

constexpr std::size_t damaged_messages_max = 16;

bool is_signer(const ReaderName& reader) { return reader.name.starts_with(signer_name_prefix); }

}  // namespace

void FolderChecks::run(const std::vector<ReaderName>& readers, Sequence damaged) {
    if (damaged.value != 0 && damage_.size() < damaged_messages_max) damage_.try_emplace(damaged);
    if (damage_.empty() && std::ranges::none_of(readers, is_signer)) return warnings_.clear();
    FolderReader messages{ledger_};
    if (!messages.refresh()) return;

    const auto before = std::exchange(behind_, {});
    warnings_.clear();
    for (const auto& reader : readers) {
        if (!is_signer(reader) || reader.committed_to >= messages.end()) continue;
        behind_.emplace(reader.name, reader.committed_to);
        if (!before.contains({reader.name, reader.committed_to})) continue;
        warnings_.push_back(
            std::format("the reader {} has stopped or is slow, so messages after {} are not signed yet: restart anel "
                        "sign. If you sign rarely on purpose, remove this reader and choose a name that does not begin "
                        "with 'signer', which turns off this warning",
                        reader.name, reader.committed_to.value));
    }

    for (auto& [sequence, why] : damage_) {
        const auto read = messages.read({.sequence = {sequence.value - 1}}, 1);
        why = !read && read.error().fault == ReadFault::damaged ? read.error().text : "";
    }
    std::erase_if(damage_, [](const auto& one) { return one.second.empty(); });
    if (!damage_.empty()) warnings_.push_back("a reader found damaged data: " + damage_.begin()->second);
}

}  // namespace anel
