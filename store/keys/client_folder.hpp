// Reads client keys from `.anel/clients` in the data folder and from mounted secrets, and watches both for changes.
#pragma once

#include <filesystem>

#include "common/base/file_watch.hpp"
#include "ring/transport/client_keys.hpp"

namespace anel {

class ClientFolder {
public:
    /// @param data  a data folder that already contains a ledger
    explicit ClientFolder(std::filesystem::path data);

    /// Readable when a key may have been added, changed or removed.
    [[nodiscard]] int descriptor() const { return watch_.descriptor(); }
    /// Reloads the keys and logs any unusable key files. An unusable file grants no access, but its presence still
    /// means that clients must authenticate.
    [[nodiscard]] ClientKeys read();

private:
    ClientKeys scan(std::vector<std::string>& problems);

    std::filesystem::path data_;
    std::vector<std::string> problems_;  ///< found by the last read, and already logged
    FileWatch watch_;
};

}  // namespace anel
