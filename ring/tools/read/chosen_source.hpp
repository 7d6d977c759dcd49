// Where a command reads messages: in a data folder, or at the feeds of nodes.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/reading/source.hpp"
#include "ring/tools/cli/command_line.hpp"

namespace anel::command {

struct ChosenSource {
    std::unique_ptr<MessageSource> source;
    std::optional<std::filesystem::path> folder;  ///< none: it reads from feeds
};

/// Adds the positional arguments that name a folder or feeds.
void add_where_option(Command& command, std::vector<std::string>& where);
/// `bad_configuration`: the words are neither a folder nor feeds, or the key cannot be read.
/// @param key_file  for feeds; empty: none
[[nodiscard]] Result<ChosenSource> open_source(const std::vector<std::string>& words, const std::string& key_file);

}  // namespace anel::command
