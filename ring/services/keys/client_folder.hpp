// Reads the keys of clients from `.anel/clients` in the data folder and from the secrets, and watches both for changes.
#pragma once

#include <filesystem>

#include "common/file_watch.hpp"
#include "ring/services/keys/client_keys.hpp"

namespace anel {

class ClientFolder {
public:
    /// @param data  the data folder, which already has its ledger
    explicit ClientFolder(std::filesystem::path data);

    /// Readable when a key may have been added, changed or removed.
    [[nodiscard]] int descriptor() const { return watch_.descriptor(); }
    /// Reads the folder again. Logs which files cannot be used; they let nobody in, but any file makes keys necessary.
    [[nodiscard]] ClientKeys read();

private:
    ClientKeys scan(std::vector<std::string>& problems);

    std::filesystem::path data_;
    std::vector<std::string> problems_;  ///< found by the last read, and already logged
    FileWatch watch_;
};

}  // namespace anel
