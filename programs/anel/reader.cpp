// `anel reader`: shows and removes the named readers of a data folder.
#include <algorithm>
#include <format>
#include <memory>
#include <print>

#include "common/reading/named_reader.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/print_json.hpp"
#include "ring/ledger/durable_rounds.hpp"
#include "store/read/reader_names.hpp"
#include "store/retention/backup_failures.hpp"

namespace anel::command {
namespace {

struct ReaderFlags {
    std::string action;
    std::string name;
    std::string data;
    bool json = false;
};

Result<void> print_readers(OpenedLedger opened, const ReaderFlags& flags) {
    const auto readers = ANEL_TRY(list_readers(opened.folders));
    DurableRounds rounds{std::move(opened)};
    ANEL_TRY(rounds.refresh());
    auto list = nlohmann::json::array();
    std::size_t width = 6;
    for (const auto& reader : readers) width = std::max(width, reader.name.size());
    constexpr std::string_view row = "{:<{}}  {:>12}  {:>12}  {}\n";
    if (!flags.json) std::print(row, "READER", width, "SEQUENCE", "BEHIND", "KEY");
    for (const auto& reader : readers) {
        const auto& [name, committed_to, key, backup, round, _] = reader;
        const auto behind = reader.behind(rounds.last_sequence());
        list.push_back({{"name", name},
                        {"sequence", committed_to.value},
                        {"behind", behind},
                        {"key", nullptr},
                        {"backup", nullptr}});
        if (!key.empty()) list.back()["key"] = key;
        if (reader.is_hold()) list.back()["backup"] = backup;
        const auto owner = reader.is_hold() ? std::format("- (the backup in {})", backup) : key;
        if (!flags.json) std::print(row, name, width, committed_to.value, behind, owner.empty() ? "-" : owner);
    }
    if (flags.json) print_json({{"readers", list}});
    return {};
}

Result<void> do_reader_action(ReaderFlags flags) {
    // The `list` action has no NAME argument, so its first argument is the data folder.
    if (flags.action == "list" && flags.data.empty()) std::swap(flags.name, flags.data);
    if ((flags.action == "list") != flags.name.empty()) {
        return failure(ErrorCode::bad_configuration, "remove requires a reader NAME; list does not accept one");
    }
    if (flags.json && flags.action != "list")
        return failure(ErrorCode::bad_configuration, "--json applies only to anel reader list");
    const bool lists = flags.action == "list";
    flags.data = lists && flags.data.empty() ? default_data_folder() : ANEL_TRY(folder_to_change("reader", flags.data));
    const auto folders = ANEL_TRY(DataFolder::open(flags.data, lists ? Intent::read : Intent::commit));
    auto opened = ANEL_TRY(open_ledger(folders));
    print_notice("reader", flags.data);
    if (lists) return print_readers(std::move(opened), flags);
    if (check_reader_name(flags.name) && ANEL_TRY(remove_reader(opened.folders, flags.name)))
        return clear_backup_failures(opened.folders);
    return failure(
        ErrorCode::bad_configuration,
        std::format("{} has no reader '{}'; anel reader list shows the existing readers", flags.data, flags.name));
}

}  // namespace

Command reader_command() {
    auto flags = std::make_shared<ReaderFlags>();
    Command command{"reader", "List and remove named readers", [flags] {
                        const auto done = do_reader_action(*flags);
                        return done ? exit_success : fail("reader", done.error());
                    }};
    auto& action = command.add("action", &flags->action, "The action to perform");
    action.required = true;
    action.one_of = {"list", "remove"};
    command.add("name", &flags->name, "For remove: the reader's name", "NAME");
    add_folder_argument(command, flags->data);
    command.add("--json", &flags->json, "For list: print JSON");
    command.footer =
        "Use --reader with anel read or anel watch to create a reader. SEQUENCE is the last message it has processed;\n"
        "retention keeps all later ones until the reader is removed. Removing a running reader makes it fail.\n"
        "Each target of anel backup --update has a reader too, called its hold. Remove it when the updates end.\n"
        "Exit codes: 0 success, 1 a file cannot be read or deleted, 2 usage error, or no such reader or ledger.\n\n"
        "Example:\n"
        "  anel reader list shared_data";
    return command;
}

}  // namespace anel::command
