#include "common/files/users/file_readers.hpp"

#include <algorithm>
#include <optional>
#include <system_error>

namespace anel {

FileReaders::FileReaders(const std::filesystem::path& file) {
    std::error_code error;
    auto path = std::filesystem::canonical(file, error);
    std::vector<Step> steps;
    for (bool has_parent = !error; has_parent; path = path.parent_path()) {
        struct stat status{};
        if (::stat(path.c_str(), &status) != 0) return;
        auto acl = read_acl(path);
        if (acl.empty()) acl = acl_of_mode(status.st_mode);
        const auto needed = static_cast<std::uint16_t>(steps.empty() ? ACL_READ : ACL_EXECUTE);
        steps.push_back({status.st_uid, status.st_gid, std::move(acl), needed});
        has_parent = path.has_relative_path();
    }
    steps_ = std::move(steps);
}

bool FileReaders::include_everybody() const {
    return !steps_.empty() && std::ranges::all_of(steps_, [](const Step& step) {
        return std::ranges::all_of(step.acl, [&](const auto& entry) { return step.grants(entry); });
    });
}

bool FileReaders::include(const Account& user) const {
    return !steps_.empty() && std::ranges::all_of(steps_, [&](const Step& step) { return step.allows(user); });
}

/// The most specific entries that match the user decide, even if they grant less than other users have.
bool FileReaders::Step::allows(const Account& user) const {
    std::optional<bool> as_user;
    std::optional<bool> as_member;
    bool as_other = false;
    bool mask = true;
    for (const auto& entry : acl) {
        const bool is_group = entry.e_tag == ACL_GROUP_OBJ || entry.e_tag == ACL_GROUP;
        if (entry.e_tag == ACL_USER_OBJ && user.uid == owner) return grants(entry);
        if (entry.e_tag == ACL_USER && user.uid == entry.e_id) as_user = grants(entry);
        if (is_group && std::ranges::contains(user.groups, entry.e_tag == ACL_GROUP ? entry.e_id : group))
            as_member = as_member.value_or(false) || grants(entry);
        if (entry.e_tag == ACL_MASK) mask = grants(entry);
        if (entry.e_tag == ACL_OTHER) as_other = grants(entry);
    }
    const auto specific = as_user ? as_user : as_member;
    return specific ? *specific && mask : as_other;
}

}  // namespace anel
