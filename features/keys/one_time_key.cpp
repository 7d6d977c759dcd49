#include "features/keys/one_time_key.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>

#include "common/base/try.hpp"
#include "common/files/errors.hpp"
#include "features/keys/key_files.hpp"
#include "ring/ledger/key_announcement.hpp"
#include "ring/transport/key_pair.hpp"

namespace anel {
namespace {

/// Uses hexadecimal, because the text of a key may contain slashes.
std::string announcement_of(const std::string& public_key) {
    std::string name{one_time_key_prefix};
    for (const char letter : public_key) name += fmt::format("{:02x}", static_cast<unsigned char>(letter));
    return name;
}

}  // namespace

bool is_one_time_key(const std::filesystem::path& data, const std::string& public_key) {
    return status_at(AT_FDCWD, (data / announcement_of(public_key)).c_str()).has_value();
}

Result<std::optional<OneTimeKey>> OneTimeKey::announce(const std::filesystem::path& data) {
    auto folders = open_key_folders(data);
    if (!folders || !ANEL_TRY(keys_are_needed(*folders))) return std::nullopt;
    const auto server = ANEL_TRY(read_stored_certificate(data / ledger_folder / server_public));
    const auto pair = ANEL_TRY(new_key_pair());
    const auto text = text_of(Certificate{pair.public_key, pair.secret, {{"server", server.public_key}}});
    Descriptor secret{::memfd_create("anel-key", MFD_CLOEXEC)};
    if (!secret.valid() || ::write(secret.get(), text.data(), text.size()) < 0)
        return io_failure("create a key", errno);
    auto name = announcement_of(pair.public_key);
    const Descriptor file{open_at(folders->data.get(), name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666)};
    if (!file.valid()) return io_failure("write to " + data.string(), errno);
    return OneTimeKey{std::move(folders->data), std::move(name), std::move(secret)};
}

OneTimeKey::~OneTimeKey() {
    if (folder_.valid()) ::unlinkat(folder_.get(), name_.c_str(), 0);
}

std::filesystem::path OneTimeKey::key_file() const { return fmt::format("/proc/self/fd/{}", secret_.get()); }

}  // namespace anel
