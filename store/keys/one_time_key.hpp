// Lets anyone who can write to a data folder rotate its output without a client key.
//
// `anel rotate` generates a key pair, and announces the public key in the name of an empty file, which needs no free disk
// block. A node accepts that key for as long as the file exists, and only for rotating and for the records of `anel erase`.
// Readers of the folder learn only the public key. The secret key dies with the process, so a file that is left behind or
// copied admits nobody, and CURVE prevents replays.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "common/files/data_folder/folders.hpp"

namespace anel {

/// Whether this public key is announced in the data folder.
[[nodiscard]] bool is_one_time_key(const std::filesystem::path& data, const std::string& public_key);

/// The destructor withdraws the key.
class OneTimeKey {
public:
    /// Returns nullopt if the folder has no ledger, or its ring requires no keys. Fails with `io_failed` or `disk_full`
    /// if the folder is not writable, or like read_stored_certificate().
    static Result<std::optional<OneTimeKey>> announce(const std::filesystem::path& data);
    OneTimeKey(OneTimeKey&&) = default;
    ~OneTimeKey();

    /// Returns the path of a client key file that exists only in this process's memory.
    [[nodiscard]] std::filesystem::path key_file() const;

private:
    OneTimeKey(Folder folder, std::string name, File secret)
        : folder_{std::move(folder)}, name_{std::move(name)}, secret_{std::move(secret)} {}

    Folder folder_;
    std::string name_;
    File secret_;
};

}  // namespace anel
