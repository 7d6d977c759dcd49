#include "store/replication/shared/shared_rotation.hpp"

#include <format>

#include "common/files/io/file_lock.hpp"
#include "common/files/io/retry.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

std::string rotation_text(const OutputRotation& rotation) {
    return std::format("{} {} {}", rotation.bytes, rotation.seconds, rotation.seconds_min);
}

std::optional<OutputRotation> parse_rotation(std::string_view text) {
    const auto bytes = parse_number(take_until(' ', text));
    const auto seconds = parse_number<std::uint32_t>(take_until(' ', text));
    const auto seconds_min = parse_number<std::uint32_t>(take_until(' ', text));
    if (!bytes || !seconds || !seconds_min) return std::nullopt;
    return OutputRotation{*bytes, *seconds, *seconds_min};
}

}  // namespace

Result<void> share_rotation(SharedValue& value, const Folders& folders) {
    const auto lock = ANEL_TRY(lock_out_other_writers(folders.anel));
    const auto own = ANEL_TRY(read_settings(folders));
    const bool is_new = ANEL_TRY(unshared_rotation(folders).exists());
    return retry_on_race(
        [&]() -> Result<void> {
            const auto seen = ANEL_TRY(value.read());
            const auto of_ring = parse_rotation(seen.text);
            auto agreed = own;
            if (of_ring && !is_new && of_ring != own.rotation_in_force()) agreed.rotation = *of_ring;
            // This folder's retention limits may require a different rotation size or interval from the ring's.
            const auto wanted = agreed.rotation_in_force();
            if (wanted != of_ring && !ANEL_TRY(value.replace(seen.position, rotation_text(wanted))))
                return try_again("the ring's rotation settings change faster than they can be read");
            if (agreed != own) ANEL_TRY(replace_settings(folders, agreed));
            return unshared_rotation(folders).remove();
        },
        [](const Error& last) { return failure(ErrorCode::unreachable, last.cause); });
}

}  // namespace anel
