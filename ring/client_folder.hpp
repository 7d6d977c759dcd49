// Reads who has a key: `.anel/clients` in the data folder. When a file comes or goes there, the node hears at once.
#pragma once

#include <filesystem>

#include "common/file_watch.hpp"
#include "ring/transport/guard/client_keys.hpp"

namespace anel {

class ClientFolder {
public:
    /// @param data  the data folder, whose ledger is there
    explicit ClientFolder(std::filesystem::path data);

    /// Can be read when another client may have a key, or one has none any more.
    [[nodiscard]] int descriptor() const { return watch_.descriptor(); }
    /// Looks again. Logs which files cannot be used; they let nobody in, but any file makes keys necessary.
    [[nodiscard]] ClientKeys read();

private:
    ClientKeys look(std::vector<std::string>& problems);

    std::filesystem::path data_;
    std::vector<std::string> problems_;  ///< those of the last look, which were logged
    FileWatch watch_;
};

}  // namespace anel
