#include "store/keys/one_time_key.hpp"

#include <format>

#include "common/base/try.hpp"
#include "common/files/data_folder/errors.hpp"
#include "ring/ledger/key_announcement.hpp"
#include "ring/transport/key_pair.hpp"
#include "store/keys/key_files.hpp"

namespace anel {
namespace {

/// Uses hexadecimal, because the text of a key may contain slashes.
std::string announcement_of(const std::string& public_key) {
    std::string name{one_time_key_prefix};
    for (const char letter : public_key) name += std::format("{:02x}", static_cast<unsigned char>(letter));
    return name;
}

}  // namespace

bool is_one_time_key(const std::filesystem::path& data, const std::string& public_key) {
    return find_file((data / announcement_of(public_key))).has_value();
}

Result<std::optional<OneTimeKey>> OneTimeKey::announce(const std::filesystem::path& data) {
    auto folders = open_key_folders(data);
    if (!folders || !ANEL_TRY(keys_are_needed(*folders))) return std::nullopt;
    const auto server = ANEL_TRY(read_stored_certificate(data / ledger_folder / server_public));
    const auto pair = ANEL_TRY(new_key_pair());
    const auto text = text_of(Certificate{pair.public_key, pair.secret, {{"server", server.public_key}}});
    auto secret = ANEL_TRY(File::in_memory("anel-key", text));
    auto name = announcement_of(pair.public_key);
    if (const auto file = folders->data.open_file(name, O_WRONLY | O_CREAT | O_EXCL); !file)
        return io_failure("write to " + data.string(), file.error().error_number);
    return OneTimeKey{std::move(folders->data), std::move(name), std::move(secret)};
}

OneTimeKey::~OneTimeKey() {
    if (folder_.valid()) folder_.try_remove(name_);
}

std::filesystem::path OneTimeKey::key_file() const { return secret_.stable_path(); }

}  // namespace anel
