// Tests the files through which nodes pass large bids, including when their folder is deleted or unusable.
#include <boost/test/unit_test.hpp>

#include <cerrno>
#include <cstdint>
#include <fstream>

#include "ring/ledger/bid_files.hpp"
#include "tests/unit/ledger/fixtures/ledger_helpers.hpp"

using namespace anel;
namespace fs = std::filesystem;

BOOST_AUTO_TEST_SUITE(bid_files)

namespace {

struct Shared {
    test::Folder folder;
    FileSystem files;
    Shared() { fs::create_directories(folder.path() / ".anel"); }
    [[nodiscard]] BidFiles of(std::uint64_t node) { return {files, folder.path(), NodeId{node}}; }
    [[nodiscard]] fs::path place(std::uint64_t node) const {
        return folder.path() / ".anel/bids" / std::to_string(node);
    }
};

std::vector<Blob> chunks_of(std::size_t count, std::size_t bytes) {
    std::vector<Blob> chunks;
    for (std::size_t at = 0; at < count; ++at)
        chunks.push_back(Blob::copy(std::string(bytes, static_cast<char>('a' + at % 26))));
    return chunks;
}

std::string joined(const std::vector<Blob>& chunks) {
    std::string all;
    for (const auto& chunk : chunks) all += chunk.text();
    return all;
}

/// A disk on which one write finds space for half of what it brings.
struct AlmostFull : FileSystem {
    ssize_t write(int fd, const iovec* pieces, int, off_t offset) override {
        const iovec half{pieces->iov_base, pieces->iov_len / 2};
        return FileSystem::write(fd, &half, 1, offset);
    }
};
struct Full : FileSystem {
    ssize_t write(int, const iovec*, int, off_t) override {
        errno = ENOSPC;
        return -1;
    }
};

}  // namespace

// Regression: a forged token declares a bid that is too large to fit in memory.
BOOST_AUTO_TEST_CASE(other_nodes_can_read_the_latest_bid_from_its_file) {
    Shared shared;
    auto bidder = shared.of(1);
    auto closer = shared.of(0);
    for (const std::size_t count : {200, 64, 65, 1}) {
        const auto chunks = chunks_of(count, 100);
        BOOST_REQUIRE(bidder.put(chunks));
        BOOST_TEST(closer.get(NodeId{1}, count * 100).text() == joined(chunks));
    }
    BOOST_TEST(closer.get(NodeId{1}, 1'000'000).size() == 20'000U);     // what the longest left
    BOOST_TEST(closer.get(NodeId{1}, SIZE_MAX / 2).size() == 20'000U);  // and no buffer for what a stranger makes up
    BOOST_TEST(closer.get(NodeId{2}, 1).empty());
}

BOOST_AUTO_TEST_CASE(a_deleted_bid_file_is_recreated) {
    Shared shared;
    auto bidder = shared.of(1);
    auto closer = shared.of(0);
    BOOST_REQUIRE(bidder.put(chunks_of(1, 10)));
    fs::remove(shared.place(1));
    BOOST_TEST(closer.get(NodeId{1}, 10).empty());
    BOOST_REQUIRE(bidder.put(chunks_of(1, 10)));
    BOOST_TEST(closer.get(NodeId{1}, 10).size() == 10U);
}

BOOST_AUTO_TEST_CASE(nodes_find_the_new_bid_folder_after_the_old_one_was_deleted) {
    Shared shared;
    auto bidder = shared.of(1);
    auto closer = shared.of(0);
    BOOST_REQUIRE(bidder.put(chunks_of(1, 10)));
    fs::remove_all(shared.folder.path() / ".anel" / "bids");
    auto began_anew = shared.of(2);
    BOOST_REQUIRE(began_anew.put(chunks_of(1, 10)));
    BOOST_TEST(closer.get(NodeId{2}, 10).size() == 10U);
    BOOST_REQUIRE(bidder.put(chunks_of(1, 10)));
    BOOST_TEST(began_anew.get(NodeId{1}, 10).size() == 10U);
}

BOOST_AUTO_TEST_CASE(writing_a_bid_file_reports_any_failure) {
    Shared shared;
    AlmostFull almost_full;
    Full full;
    BOOST_TEST(!(BidFiles{almost_full, shared.folder.path(), NodeId{1}}.put(chunks_of(1, 10))));
    BOOST_TEST(!(BidFiles{full, shared.folder.path(), NodeId{1}}.put(chunks_of(1, 10))));
    auto bidder = shared.of(1);
    fs::remove_all(shared.folder.path() / ".anel");
    BOOST_TEST(!bidder.put(chunks_of(1, 10)));
    BOOST_TEST(!shared.of(2).put(chunks_of(1, 10)));
    std::ofstream{shared.folder.path() / ".anel"} << "no folder";
    BOOST_TEST(!shared.of(2).put(chunks_of(1, 10)));
}

BOOST_AUTO_TEST_SUITE_END()
