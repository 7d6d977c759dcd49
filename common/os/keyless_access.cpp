#include "common/os/keyless_access.hpp"

#include <unistd.h>

#include "common/files/users/file_readers.hpp"
#include "common/os/address.hpp"
#include "common/os/peer_owner.hpp"

namespace anel {

std::optional<Stranger> find_stranger(int connection, const std::filesystem::path& data_folder,
                                      std::optional<uid_t> guest) {
    if (!is_local_peer(peer_address(connection))) return Stranger{};
    const FileReaders readers{data_folder.empty() ? data_folder : data_folder / "output.txt"};
    if (readers.include_everybody()) return std::nullopt;

    const auto owner = peer_owner(connection);
    if (!owner) return Stranger{.error = owner.error().message()};
    if (!*owner) return Stranger{};
    const uid_t user = **owner;
    if (user == 0 || user == ::geteuid() || user == guest) return std::nullopt;
    // A user who is not in the database has no groups. Even `nogroup` can be the group of a ring.
    if (readers.include(Account::of(user, static_cast<gid_t>(-1)))) return std::nullopt;
    return Stranger{.user = user};
}

}  // namespace anel
