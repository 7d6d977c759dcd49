// `.anel/nodes`: which nodes are alive, and where they are. Each id has a file there, and its node holds a lock on it.
//
// The kernel releases the lock when the process ends, however that happens, and shows it to all containers that share
// the folder. A frozen process keeps it. So a lock shows that a node is alive. It does not give the node the right to
// write the output: docs/DESIGN.md, section 3.
//
// For example, `.anel/nodes/3` has these lines while node 3 is alive:
//
//     incarnation 5d1c07a9e5b7f3a2
//     nodes 172.18.0.5:41873
//     clients 172.18.0.5:5000
//     key rq:rM>}U?@Lns47E1%kR.o@n%FcmmsL/@{H8]yf7
//     version 1.0.0
//     protocols 7
//     retention 2
//     end
//
// Blanks follow up to 512 bytes: the file never grows, so a node whose id was used before can start on a full
// disk. A node that leaves gracefully replaces the lines by `left 5d1c07a9e5b7f3a2`.
#pragma once

#include <array>
#include <filesystem>
#include <optional>
#include <string>

#include "common/descriptor.hpp"
#include "common/limits.hpp"
#include "common/result.hpp"
#include "ring/core/node_register.hpp"

namespace anel {

class RegisterFiles final : public NodeRegister {
public:
    /// Opens the register of a data folder, or makes it. Its ledger has to be there. `folder_unusable`.
    [[nodiscard]] static Result<RegisterFiles> open(const std::filesystem::path& folder);
    /// For a program that is no node. It only reads.
    [[nodiscard]] static Registrations living_in(const std::filesystem::path& folder);
    /// Whether a process has an id there, even if it has not registered.
    [[nodiscard]] static bool has_node(const std::filesystem::path& folder);

    /// Whether a living node has no line `retention`. Such a node is of release 1.0: it takes a new rotation only at its
    /// start, and removes oversized files.
    [[nodiscard]] static bool has_node_of_1_0(const std::filesystem::path& folder);

    [[nodiscard]] Result<NodeId> take_id(std::optional<NodeId> wanted) override;
    [[nodiscard]] Result<void> register_node(const Registration& own) override;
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
    /// Whether this node's file is still there for others. Somebody may have removed it, or the whole folder.
    [[nodiscard]] bool is_in_place() const;
    [[nodiscard]] Result<void> write(int fd, NodeId node, std::string text) const;
    [[nodiscard]] std::optional<Registration> read(NodeId node);

    std::string path_;
    Descriptor folder_;
    Descriptor beats_;
    Descriptor watch_;                                 ///< inotify on the folder
    std::array<Descriptor, limits::nodes_max> files_;  ///< of each node that was ever seen
    std::optional<NodeId> self_;
    std::optional<Registration> own_;
    Registrations known_;
};

}  // namespace anel
