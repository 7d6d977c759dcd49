#include "programs/anel/support/signer_files.hpp"

#include <unistd.h>

#include <cerrno>
#include <format>

#include "common/files/users/path_walk.hpp"
#include "common/files/users/privilege.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "store/read/copy_list.hpp"
#include "store/signing/heads_folder.hpp"

namespace anel::command {
namespace {

bool is_callers_or_roots(uid_t user) { return user == 0 || user == ::getuid(); }

bool is_folder(const std::filesystem::path& path) {
    return callers_file_status(path).value_or(FileStatus{}).is_folder();
}

/// Setups from before `anel setup` may have only the secret key.
Result<FoundKey> public_key_of(const std::filesystem::path& folder, const std::filesystem::path& audited) {
    const auto secret = signer_files_of(folder).signing_key.string();
    for (const auto& file : {secret + ".pub", secret}) {
        const auto status = callers_file_status(file);
        if (!status) continue;
        ANEL_TRY(check_out_of_reach(file, folder));
        if (!is_callers_or_roots(status->owner) || place_of_folder(file).starts_with(place_of_folder(audited) + "/"))
            return failure(ErrorCode::bad_configuration,
                           std::format("{} belongs to another user, or to the audited folder", file));
        const auto text = ANEL_TRY(signing::read_plain(file));
        if (const auto key = signing::PublicKey::parse(text)) return FoundKey{key, file};
        if (const auto key = signing::SigningKey::parse(text)) return FoundKey{key->public_key(), file};
        return failure(ErrorCode::bad_configuration, file + " has no key");
    }
    return FoundKey{};
}

}  // namespace

SignerFiles signer_files_of(const std::filesystem::path& folder) {
    const auto place = place_of_folder(folder);
    if (!package_nodes_of(place).empty()) return {"/etc/anel-signer/signing.key", "/var/lib/anel-signer/heads"};
    const std::filesystem::path own = place + "-signer";
    return {own / "signing.key", own / signing::heads_folder_name};
}

Result<void> check_out_of_reach(const std::filesystem::path& file, const std::filesystem::path& folder) {
    for (const auto& owned : {folder, folder / ledger_folder}) {
        const uid_t owner = callers_file_status(owned).value_or(FileStatus{}).owner;
        bool is_in_reach = false;
        if (!is_callers_or_roots(owner)) as_caller([&] { is_in_reach = PathWalk{file}.may_be_changed_by(owner); });
        if (is_in_reach) {
            return failure(
                ErrorCode::bad_configuration,
                std::format("{} is ignored, because the owner of {} could replace it", file.string(), folder.string()));
        }
    }
    return {};
}

std::string folder_named(const std::vector<std::string>& where) {
    if (where.size() != 1) return default_data_folder();
    const std::filesystem::path path{where.front()};
    if (path.filename() == output_name) return path.has_parent_path() ? path.parent_path().string() : ".";
    return is_folder(path) ? where.front() : default_data_folder();
}

Result<std::string> require_heads(const std::filesystem::path& folder, const std::string& given) {
    if (!given.empty()) return given;
    const auto with_hint = [](Error error) { return Error{error.code, std::move(error.cause), "specify --heads"}; };
    // The signer's come first, because the owner of a data folder can make it look like a backup.
    const auto heads = signer_files_of(folder).heads;
    const auto status = callers_file_status(heads);
    if (status) {
        ANEL_TRY(check_out_of_reach(heads, folder).transform_error(with_hint));
        return heads.string();
    }
    const bool is_copy =
        !is_folder(folder / ledger_folder) || callers_file_status(folder / ledger_folder / backup_contents_name);
    if (is_copy && is_folder(folder / signing::heads_folder_name))
        return (folder / signing::heads_folder_name).string();
    if (status.error().error_number == EACCES)
        return failure(ErrorCode::bad_configuration, heads.string() + " cannot be read",
                       "run this as root, or specify --heads");
    return failure(ErrorCode::bad_configuration, "no signed heads were found",
                   "specify --heads, or start signing with anel setup --sign NAME");
}

Result<FoundKey> find_public_key(const std::filesystem::path& folder) {
    const auto with_hint = [](Error error) {
        return Error{ErrorCode::bad_configuration, std::move(error.cause), "specify --public-key"};
    };
    std::vector<std::filesystem::path> logs;
    if (is_folder(folder / ledger_folder)) {
        logs.push_back(folder);
        const auto opened = DataFolder::open(folder, Intent::inspect);
        if (const auto source = opened && opened->has_backup_files() ? read_source(*opened) : ""; !source.empty())
            logs.emplace_back(source);
    }
    logs.emplace_back(default_data_folder());
    for (const auto& log : logs) {
        // What came with an excerpt or a report is no more trustworthy than they are.
        if (!is_folder(folder / ledger_folder) && log == "." && place_of_folder(log) == place_of_folder(folder))
            continue;
        auto found = ANEL_TRY(public_key_of(log, folder).transform_error(with_hint));
        if (found.key) return found;
    }
    return std::unexpected{with_hint({ErrorCode::bad_configuration, "no public key was found"})};
}

}  // namespace anel::command
