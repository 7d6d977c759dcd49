// Erases the lines of listed messages in text, and finds where they are. See common/reading/erased_line.hpp.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "store/read/folder_reader.hpp"
#include "store/read/sequence_set.hpp"

namespace anel {

/// Erases the listed messages among these whole lines, and returns those that were not erased yet.
SequenceSet erase_lines(std::span<char> lines, const SequenceSet& listed);
/// Erases the listed messages in a range of whole lines, neither atomically nor durably. Fails like File::write().
Result<void> erase_in_place(const File& file, const ByteRange& range, const SequenceSet& listed);
/// Returns a function that reads like `read`, but with the listed messages erased. It must not outlive `listed`.
[[nodiscard]] ReadAt with_erasures(ReadAt read, const SequenceSet& listed);

/// The rounds of one output file that have listed messages.
struct ListedText {
    OutputFile file;
    std::vector<ByteRange> ranges;  ///< offsets in that file, in ascending order
};
/// Leaves out deleted files. Fails with `io_failed`.
/// @param reader  must have been refreshed
Result<std::vector<ListedText>> locate_listed(FolderReader& reader, const SequenceSet& listed);

/// One of the two names of a rotated file, which may both exist.
class StoredText {
public:
    /// Returns nullopt if there is no such file. Fails with `io_failed`.
    /// @param bytes  the size of its text
    static Result<std::optional<StoredText>> open(const Folder& data, const std::string& name, std::uint64_t bytes);
    /// Fails like ArchiveReader::open().
    static Result<StoredText> of(const File& file, bool is_archive, std::uint64_t bytes);

    [[nodiscard]] const File& file() const { return file_; }
    /// The function must not outlive this object.
    [[nodiscard]] ReadAt reader();
    /// Returns the listed messages that still have their text. Fails with `io_failed`.
    Result<SequenceSet> find_unerased(const ListedText& text, const SequenceSet& listed);

private:
    File file_;
    std::optional<ArchiveReader> archive_;
};

/// Returns the listed messages that still have their text in any output file. Fails like locate_listed().
Result<SequenceSet> find_unerased(FolderReader& reader, const SequenceSet& listed);

}  // namespace anel
