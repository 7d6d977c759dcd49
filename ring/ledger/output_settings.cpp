#include "ring/ledger/output_settings.hpp"

#include <fcntl.h>

#include <array>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/file_header.hpp"
#include "common/files/io/durable_file.hpp"

namespace anel {
namespace {

constexpr const char* settings_name = "settings";
constexpr const char* settings_path = ".anel/settings";
constexpr std::array<char, 8> settings_magic{'A', 'N', 'E', 'L', 'S', 'E', 'T', '\n'};

struct SettingsFile {
    std::array<char, 8> magic = settings_magic;
    std::uint32_t version = settings_and_checkpoint_version;
    std::uint32_t crc = 0;  ///< CRC32C of the fields that follow
    OutputSettings settings;
};

SettingsFile file_with(const OutputSettings& settings) {
    SettingsFile file{.settings = settings};
    file.crc = crc_of_header(file);
    return file;
}

}  // namespace

OutputRotation OutputSettings::rotation_in_force() const {
    constexpr std::uint64_t retained_file_bytes_max = std::uint64_t{1} << 30U;
    constexpr std::uint64_t archived_file_bytes = std::uint64_t{256} << 20U;
    auto result = rotation;
    const bool is_automatic = rotation.bytes == automatic_file_bytes;
    if (is_automatic) result.bytes = 0;
    if (retention.bytes != 0) {
        if (result.bytes == 0) result.bytes = std::min(retention.bytes / 8, retained_file_bytes_max);
        // Disable the minimum interval between rotations. Under heavy load, a single file could otherwise exceed the
        // retention limit and fill the disk.
        result.seconds_min = 0;
    }
    if (retention.days != 0 && result.seconds == 0) result.seconds = seconds_of_day;
    if (compress != Compress::off && result.bytes == 0 && result.seconds == 0) result.bytes = archived_file_bytes;
    if (is_automatic && result.bytes == 0) result.bytes = retained_file_bytes_max;
    return result;
}

Result<OutputSettings> read_settings(const Folders& folders) {
    const auto handle = ANEL_TRY(folders.anel.open_file(settings_name, O_RDONLY | O_NONBLOCK));
    if (!handle.valid()) return OutputSettings{};
    const auto what = (folders.path / settings_path).string();
    const auto file = ANEL_TRY(read_header<SettingsFile>(handle, 0));
    if (file.magic == settings_magic) ANEL_TRY(check_not_newer(file.version, settings_and_checkpoint_version, what));
    if (file.magic != settings_magic || file.version != settings_and_checkpoint_version ||
        file.crc != crc_of_header(file) || file.settings.compress > Compress::zstd) {
        return ledger_damaged(what + " is damaged", damaged_settings_hint(folders));
    }
    return file.settings;
}

std::string damaged_settings_hint(const Folders& folders) {
    return std::format("run rm {}, which turns off retention, and then set the limits again with anel settings",
                       (folders.path / settings_path).string());
}

Result<OutputRotation> read_rotation(const Folders& folders) {
    auto settings = read_settings(folders);
    if (!settings && settings.error().code != ErrorCode::ledger_damaged) return forward_error(settings);
    return settings.value_or(OutputSettings{}).rotation_in_force();
}

Result<void> seed_settings(const Folders& folders, const OutputSettings& settings) {
    const auto file = file_with(settings);
    ANEL_TRY(create_file(folders.anel, settings_name, {.kind = settings_name}, {bytes_of(file)}));
    return {};
}

Result<void> replace_settings(const Folders& folders, const OutputSettings& settings) {
    const auto ledger = ANEL_TRY(folders.anel.open_file("ledger"));
    auto fresh = ANEL_TRY(NewFile::create_like(ledger, folders.anel, {.kind = settings_name}));
    const auto file = file_with(settings);
    ANEL_TRY(fresh.append({bytes_of(file)}));
    return fresh.replace(settings_name);
}

Result<void> copy_settings(const Folders& from, const Folders& to) {
    const auto handle = ANEL_TRY(from.anel.open_file(settings_name, O_RDONLY | O_NONBLOCK));
    return handle.valid() ? copy_whole(handle, to.anel, settings_name) : Result<void>{};
}

}  // namespace anel
