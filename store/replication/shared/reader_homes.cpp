#include "store/replication/shared/reader_homes.hpp"

#include <format>
#include <map>

#include "common/base/thread_name.hpp"
#include "common/files/io/retry.hpp"
#include "common/reading/named_reader.hpp"
#include "common/text/lines.hpp"
#include "store/read/reader_names.hpp"

namespace anel {
namespace {

struct ReaderHome {
    /// The identity of the `.anel` folder. The node id is not enough, because it stays the same when a lost folder is
    /// replaced.
    std::string folder;
    NodeId node;
};
using HomesByName = std::map<std::string, ReaderHome>;

/// Each line is `NAME FOLDER NODE`.
HomesByName parse_homes(std::string_view text) {
    HomesByName homes;
    while (!text.empty()) {
        auto line = take_until('\n', text);
        auto& home = homes[std::string{take_until(' ', line)}];
        home.folder = take_until(' ', line);
        home.node = NodeId{parse_number(take_until(' ', line)).value_or(0)};
    }
    return homes;
}

std::string homes_text(const HomesByName& homes) {
    std::string text;
    for (const auto& [name, home] : homes) text += std::format("{} {} {}\n", name, home.folder, home.node.value);
    return text;
}

}  // namespace

ReaderHomes::ReaderHomes(SharedValue& list, const Folders& folders, NodeId self)
    : list_{list}, folders_{folders}, self_{self}, thread_{[this](const std::stop_token& stop) { run(stop); }} {}

void ReaderHomes::run(const std::stop_token& stop) {
    name_this_thread("anel-readers");
    std::unique_lock lock{mutex_};
    while (!stop.stop_requested()) {
        (void)update({}, false);  // outages are reported elsewhere, and the next iteration retries
        stopped_.wait_for(lock, stop, std::chrono::seconds{2}, [] { return false; });
    }
}

ReadResult<std::unique_lock<std::mutex>> ReaderHomes::admit(const CommitCursor& request) {
    const auto& name = request.name;
    if (!check_reader_name(name)) return {};  // invalid names are rejected later, when the cursor is stored
    if (ANEL_TRY(find_reader(folders_, name))) return {};
    std::unique_lock lock{mutex_};
    const auto other = ANEL_TRY(update(name, request.done && request.may_make));
    if (!other) return lock;
    return read_failure(
        ReadFault::unreachable,
        std::format(
            "node {} stores the cursor of the reader {}: put that node first in the list of feeds, or use a new reader "
            "name if the node's folder is lost",
            other->value, name));
}

Result<std::optional<NodeId>> ReaderHomes::update(const std::string& name, bool claims_name) {
    const auto readers = ANEL_TRY(list_readers(folders_));
    const auto identity = ANEL_TRY(folders_.anel.identity());
    // The inode number alone is not unique, because `.anel` gets the same number on every new volume. Combine it with
    // the creation time, or with the node id if the file system does not record creation times.
    const auto created = identity.created_ns != 0 ? identity.created_ns : self_.value;
    const ReaderHome own{std::format("{:x}.{:x}", identity.inode, created), self_};
    return retry_on_race(
        [&]() -> Result<std::optional<NodeId>> {
            const auto seen = ANEL_TRY(list_.read());
            auto homes = parse_homes(seen.text);
            std::erase_if(homes, [&](const auto& one) { return one.second.folder == own.folder; });
            for (const auto& reader : readers) {
                // Update entries that have our node id, because a folder's identity changes when it is moved. If a reader
                // exists on two nodes, keep the entry of the node that registered it first.
                auto& home = homes.try_emplace(reader.name, own).first->second;
                if (home.node == self_) home = own;
            }
            const auto found = homes.find(name);
            const bool is_elsewhere = found != homes.end() && found->second.folder != own.folder;
            if (claims_name && !is_elsewhere) homes[name] = own;
            // When looking up a reader, write the list back even if it is unchanged. Reads can be stale, and only a
            // successful compare-and-set proves that we read the latest list.
            const auto text = homes_text(homes);
            if ((!name.empty() || text != seen.text) && !ANEL_TRY(list_.replace(seen.position, text)))
                return try_again("the list of named readers changes faster than it can be read");
            return is_elsewhere ? std::optional{found->second.node} : std::nullopt;
        },
        [](const Error& last) { return failure(ErrorCode::unreachable, last.cause); });
}

}  // namespace anel
