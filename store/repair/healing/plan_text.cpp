// Each round comes from the folder if it is intact there, and otherwise from the source. The two may therefore both be
// damaged, and a backup may be older than the end of the file.
#include <algorithm>

#include "ring/ledger/output_settings.hpp"
#include "store/repair/healing/heal_steps.hpp"
#include "store/verify/verify.hpp"

namespace anel {
namespace {

bool overlaps(const std::vector<ByteRange>& ranges, const ByteRange& bytes) {
    const auto next = std::ranges::upper_bound(ranges, bytes.begin, {}, &ByteRange::end);
    return next != ranges.end() && next->begin < bytes.end;
}

/// @param end  where the file ends, if it will be written in place
Result<void> find_damage(const Healing& healing, const IndexPlan& index, std::uint64_t end, TextPlan& plan) {
    const auto& output = healing.ledger.output();
    // Stop at the end of the file. Reading on would close it, and compression might replace it before it is reopened.
    TextCheck own{[&](std::span<std::byte> into, std::uint64_t at) {
        return output.read(into.first(std::min<std::uint64_t>(into.size(), output.end_of(plan.file.number) - at)), at);
    }};
    TextCheck theirs{healing.source.text()};
    return healing.for_each_part(plan.file, [&](const TextPart& part) -> Result<void> {
        healing.progress("comparing", part.bytes.end, healing.ledger.mark().output_end);
        plan.is_intact.push_back(true);
        // Text whose index entries are planned, but not written, cannot be judged yet.
        if (own.has(part) || (!part.crc && overlaps(index.checkable, part.bytes))) return {};
        // Never write past missing text. The hole would hide the loss from later checks.
        if (part.bytes.begin > end || !theirs.has(part)) {
            plan.is_intact.back() = false;
            if (!plan.unhealable) plan.unhealable = part;
            return {};
        }
        plan.replaces_gap = plan.replaces_gap || !part.entry;
        // Text without a checksum is only completed, because the source's copy may be the worse one.
        const auto begin = part.is_exempt && end < part.bytes.end ? end : part.bytes.begin;
        end = std::max(end, part.bytes.end);
        extend_ranges(plan.ranges, {begin, part.bytes.end});
        return {};
    });
}

Result<void> plan_replacement(const Healing& healing, const IndexPlan& index, TextPlan& plan) {
    const auto& output = healing.ledger.output();
    plan.is_missing = output.is_removed(plan.file).value_or(false);
    if (plan.is_missing && read_settings(healing.ledger.folders()).value_or(OutputSettings{}).compress != Compress::off)
        plan.name = archive_name(plan.file.number);
    ANEL_TRY(find_damage(healing, index, UINT64_MAX, plan));
    const auto bytes = output.end_of(plan.file.number) - plan.file.base;
    const auto size = output.size_of(plan.file).value_or(std::nullopt).value_or(0);
    const auto end = output.archive_end(plan.file).value_or(std::nullopt);
    plan.has_extra = size > bytes || (size == bytes && end && !end->is_clean);
    if (!plan.ranges.empty() || (!plan.unhealable && (plan.is_missing || plan.has_extra)))
        plan.method = TextPlan::Method::replace;
    return {};
}

/// Verification fails if output.txt is the wrong file, or if its text has shifted. It must not be overwritten then.
Result<void> check_may_overwrite(const Folders& folders) {
    auto ledger = ANEL_TRY(open_to_read(folders.path, MissingOutput::allow));
    const auto report = ANEL_TRY(verify_ledger(ledger.view(), ledger.output, VerifyScope::journal));
    return report.failure ? std::unexpected{*report.failure} : Result<void>{};
}

Result<void> plan_in_place(const Healing& healing, const IndexPlan& index, TextPlan& plan) {
    const auto& output = healing.ledger.output();
    const auto& file = plan.file;
    if (ANEL_TRY(output.is_removed(file)) || output.archive_of(file)) return {};
    if (!healing.is_backup && !healing.is_new_ledger) ANEL_TRY(check_may_overwrite(healing.ledger.folders()));
    const auto end =
        file == output.newest() ? ANEL_TRY(output.size()) : file.base + ANEL_TRY(output.size_of(file)).value_or(0);
    ANEL_TRY(find_damage(healing, index, end, plan));
    if (!plan.ranges.empty()) plan.method = TextPlan::Method::in_place;
    return {};
}

}  // namespace

Result<void> Healing::for_each_part(const OutputFile& file,
                                    const std::function<Result<void>(const TextPart&)>& visit) const {
    const auto ignore = [](Round) { return Result<void>{}; };  // such a round's text is visited without a checksum
    return ledger.for_each_part(file, end, {visit, ignore});
}

Result<bool> Healing::is_gone(const OutputFile& file) const {
    return !is_backup && ANEL_TRY(ledger.output().first_kept()).number > file.number;
}

Result<TextPlan> plan_text(const Healing& healing, const OutputFile& file, const IndexPlan& index) {
    const auto& output = healing.ledger.output();
    TextPlan plan{.file = file, .name = output.name_of(file)};
    const bool is_final =
        file != output.newest() &&
        (healing.is_backup || healing.ledger.mark().segment.value >= output.manifest().after(file.number).segment);
    ANEL_TRY(is_final ? plan_replacement(healing, index, plan) : plan_in_place(healing, index, plan));
    return plan;
}

}  // namespace anel
