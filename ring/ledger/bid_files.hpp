// Large bids are passed on the volume, not on the token: each node has a file for them, `.anel/bids/<id>`, and writes
// every bid over the one before.
#pragma once

#include "ring/core/token/spilled_bids.hpp"
#include "ring/os/folder.hpp"

namespace anel {

class BidFiles : public BidStore {
public:
    /// If the folder cannot be opened or made, every put() returns false, and bids travel on the token.
    BidFiles(FileSystem& files, const std::filesystem::path& data, NodeId self);

    [[nodiscard]] bool put(std::span<const Blob> chunks) override;
    [[nodiscard]] Blob get(NodeId node, std::size_t bytes) override;

private:
    void find_folder();
    /// Returns an invalid descriptor if the file cannot be opened.
    [[nodiscard]] Descriptor open(NodeId node, int flags);

    FileSystem& files_;
    NodeId self_;
    std::filesystem::path path_;
    Descriptor folder_;
    Descriptor own_;
};

}  // namespace anel
