// `.anel/nodes` lists the live nodes and their addresses. Each node holds a lock on the file for its id.
//
// All containers that share the folder can see the lock. The kernel releases it when the process exits, even after a
// crash. A frozen process keeps its lock. The lock therefore shows only that a node is alive, and does not authorize it
// to write the output (docs/internals/design.md, section 3).
//
// For example, `.anel/nodes/3` has these lines while node 3 is alive:
//
//     incarnation 5d1c07a9e5b7f3a2
//     nodes 172.18.0.5:41873
//     clients 172.18.0.5:5001
//     key rq:rM>}U?@Lns47E1%kR.o@n%FcmmsL/@{H8]yf7
//     version 4.0.0
//     protocols 11
//     end
//
// The file is padded with blanks to 512 bytes and never grows, so a node that reuses an id can start on a full disk.
// A node that leaves gracefully replaces the lines with `left 5d1c07a9e5b7f3a2`.
#pragma once

#include <array>
#include <filesystem>
#include <optional>
#include <string>

#include "common/base/descriptor.hpp"
#include "common/base/result.hpp"
#include "common/files/io/folder.hpp"
#include "common/protocol/limits.hpp"
#include "ring/core/node_register.hpp"

namespace anel {

/// All functions can fail like those of NodeRegister.
class RegisterFiles final : public NodeRegister {
public:
    /// Opens or creates the register. The folder must already contain a ledger. May fail with `folder_unusable`.
    static Result<RegisterFiles> open(const std::filesystem::path& folder);
    /// Lists the live nodes without modifying anything, for use by tools.
    [[nodiscard]] static Registrations living_in(const std::filesystem::path& folder);
    /// Like living_in(), for an open `.anel`. Fails with `io_failed` if the register exists but cannot be read.
    static Result<Registrations> living_at(const Folder& anel);
    /// Whether any process holds a node id in this folder, even if it has not registered yet.
    [[nodiscard]] static bool has_node(const std::filesystem::path& folder);
    /// Whether nodes have run in this folder, and the last one with each id has left gracefully.
    [[nodiscard]] static bool all_have_left(const std::filesystem::path& folder);

    Result<NodeId> take_id(std::optional<NodeId> wanted) override;
    Result<void> register_node(const Registration& own) override;
    void deregister() override;
    [[nodiscard]] bool has_left(NodeId node, Incarnation incarnation) const override;
    const Registrations& refresh() override;
    [[nodiscard]] const Registrations& known() const override { return known_; }
    [[nodiscard]] int descriptor() const override { return watch_.get(); }
    [[nodiscard]] bool take_changes() override;
    void heartbeat() override;
    [[nodiscard]] std::uint64_t beats() const override;

private:
    void watch_folder();
    /// Whether this node's entry still exists. The file or the whole folder may have been deleted.
    [[nodiscard]] bool is_in_place() const;
    Result<void> write(const File& handle, NodeId node, std::string text) const;
    [[nodiscard]] std::optional<Registration> read(NodeId node);

    std::string path_;
    Folder folder_;
    File beats_;
    Descriptor watch_;                           ///< an inotify descriptor that watches the folder
    std::array<File, limits::nodes_max> files_;  ///< the open entry files, indexed by node id
    std::optional<NodeId> self_;
    std::optional<Registration> own_;
    Registrations known_;
};

}  // namespace anel
