#include "programs/anel/support/chosen_source.hpp"

#include <format>

#include "anel/options.hpp"
#include "client/src/feed_source.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/concat.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "store/read/excerpt.hpp"
#include "store/read/folder_source.hpp"

namespace anel::command {

void add_where_option(Command& command, std::vector<std::string>& where) {
    command.add(
        "where", &where,
        std::format("The data folder ({}), or node feed addresses, in the same form as --nodes", default_folder_help),
        "FOLDER|HOST:PORT");
}

Result<ChosenSource> open_source(const std::vector<std::string>& arguments, const std::string& key_file) {
    const auto retrying = [](auto source) { return std::make_unique<RetryingSource>(std::move(source)); };
    const auto where = arguments.empty() ? default_data_folder() : join(arguments, ",");
    const std::filesystem::path path{where};
    const auto folder = path.filename() == output_name ? (path.has_parent_path() ? path.parent_path() : ".") : path;
    if (std::error_code ignored; std::filesystem::is_directory(folder, ignored)) {
        ANEL_TRY(enter_data_folder(folder));
        if (auto excerpt = ANEL_TRY(open_excerpt(folder)))
            return ChosenSource{retrying(std::make_unique<ExcerptSource>(std::move(*excerpt))), std::nullopt};
        return ChosenSource{retrying(std::make_unique<FolderSource>(folder)), folder};
    }
    const auto feeds = client::parse_nodes(where);
    if (!feeds) {
        return failure(ErrorCode::bad_configuration,
                       std::format("{}: no such folder; specify a data folder, or the host:port of each feed", where));
    }
    const auto key = key_file.empty() ? std::nullopt : std::optional<std::filesystem::path>{key_file};
    auto source = ANEL_TRY(client::FeedSource::open(*feeds, key));
    auto* same = source.get();
    return ChosenSource{retrying(std::move(source)), std::nullopt, same};
}

}  // namespace anel::command
