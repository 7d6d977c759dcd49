// Large bids are passed through the shared volume instead of on the token. Each node has one file, `.anel/bids/<id>`,
// and overwrites it with each new bid.
#pragma once

#include "common/files/folder.hpp"
#include "ring/core/token/shortcuts/spilled_bids.hpp"

namespace anel {

class BidFiles : public BidStore {
public:
    /// If the folder cannot be opened or created, put() returns false and bids travel on the token.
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
