// Selects a command's message source: a data folder, an excerpt, or the nodes' feeds.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/reading/source.hpp"
#include "programs/anel/support/retrying_source.hpp"
#include "programs/shared/cli/command.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::client {
class FeedSource;
}  // namespace anel::client

namespace anel::command {

/// Maps a read error to an exit code.
[[nodiscard]] inline int read_exit_code(const ReadError& error) {
    constexpr int exit_no_feed = 4;
    if (error.fault == ReadFault::unreachable) return exit_no_feed;
    return error.fault == ReadFault::no_ledger ? exit_usage : exit_incomplete;
}

struct ChosenSource {
    std::unique_ptr<RetryingSource> source;
    std::optional<std::filesystem::path> folder;  ///< unset unless reading from a data folder
    client::FeedSource* feeds = nullptr;          ///< what `source` wraps, or null when reading from a folder
};

/// Adds the positional arguments that name a folder or feeds.
void add_where_option(Command& command, std::vector<std::string>& where);
/// Fails with `bad_configuration` if the arguments are neither a folder nor feed addresses, or the key is unreadable.
/// Also fails like enter_data_folder(), open_excerpt() or FeedSource::open().
/// @param key_file  an optional key for the feeds
Result<ChosenSource> open_source(const std::vector<std::string>& arguments, const std::string& key_file);

}  // namespace anel::command
