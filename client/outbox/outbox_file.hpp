// The outbox of a client on disk: what a restart needs, so that no message is lost or written twice.
#pragma once

#include <filesystem>
#include <optional>
#include <span>
#include <string>

#include "client/outbox/outbox_records.hpp"
#include "client/session/session.hpp"
#include "common/descriptor.hpp"

namespace anel::client {

/// Keeps messages from the moment when they are accepted until their outcome is known. The file is a series of records,
/// each with its length and a checksum. Records are appended; now and then the file is rewritten under another name and
/// renamed.
///
/// If the last record is torn, it is dropped: the caller was never told that this message was accepted. If a damaged
/// record has good ones after it, the file is refused, because without that record the others would get wrong numbers.
/// One thread may use this class at a time, but sync() may run concurrently with add().
class OutboxFile {
public:
    struct Wanted {
        std::string client_id;        ///< if empty, the one in the file; a file of another client id is refused
        std::string fresh_client_id;  ///< for a new file, if `client_id` is empty
        bool sync = false;            ///< the file and its name must survive a power cut
    };
    /// Opens or creates the file. One process at a time may have it open.
    [[nodiscard]] static Result<OutboxFile> open(const std::filesystem::path& path, const Wanted& wanted);

    [[nodiscard]] const std::string& client_id() const { return client_id_; }
    /// What an earlier process left. The caller may move it out.
    [[nodiscard]] KeptOutbox& kept() { return kept_; }

    /// Adds these messages after all others, with one write. If that fails, none of them is added.
    [[nodiscard]] Result<void> add(Timestamp timestamp, std::span<const std::string_view> payloads);
    /// The messages, including later ones, get the client sequences that follow `acked` in this session. None of them
    /// was pushed yet.
    [[nodiscard]] Result<void> begin_session(Instance instance, Round birth, ClientSequence acked,
                                             const Cursor& place = {});
    /// Client sequences up to here may have been pushed from now on.
    [[nodiscard]] Result<void> note_pushed(ClientSequence last);
    /// The outcome of the messages up to here is known.
    /// @param place  after the last message that was acked; without a ledger, the file keeps the one that it has
    [[nodiscard]] Result<void> forget(ClientSequence last, const Cursor& place = {});
    /// The messages have no client sequences any more.
    [[nodiscard]] Result<void> take_numbers_back();
    /// When this returns, all that was written before is on the disk.
    [[nodiscard]] Result<void> sync();
    /// Rewrites the file with only these messages. After `sync_failed` the new file is in use, but a power cut may
    /// bring the old file back. After any other error the old file is in use.
    [[nodiscard]] Result<void> replace(const KeptOutbox& outbox);
    /// Whether the file is large and mostly obsolete, so that it is time for a replace().
    /// @param messages, bytes  what is still needed
    [[nodiscard]] bool is_bloated(std::size_t messages, std::size_t bytes) const;

    /// Appends these messages to a text file beside this one, for people: one on each line, as in output.txt.
    [[nodiscard]] Result<void> set_aside(const std::vector<std::string>& payloads) const;
    /// Deletes the file, once the session has ended and no message is left.
    void remove();

private:
    static constexpr std::size_t bloated_bytes = 32 * 1024 * 1024;
    OutboxFile() = default;
    /// Locks a file beside the outbox for as long as this object lives.
    [[nodiscard]] Result<void> lock();
    [[nodiscard]] Result<void> read_all();
    /// Truncates the file after the last valid record.
    [[nodiscard]] Result<void> truncate_tail();
    [[nodiscard]] bool read_record(const OutboxRecord& record);
    void drop_settled(ClientSequence last);
    [[nodiscard]] Result<void> append(const std::string& records);
    /// If `sync` was asked for: makes the file's name survive a power cut, also after a rewrite.
    [[nodiscard]] Result<void> sync_name() const;
    [[nodiscard]] tl::unexpected<Error> failed(const char* what, ErrorCode code = ErrorCode::io_failed) const;
    [[nodiscard]] tl::unexpected<Error> damaged() const;

    std::filesystem::path path_;  ///< of the file itself, because a rewrite would replace a link
    std::string aside_path_;      ///< beside the name that the user gave
    std::string client_id_;
    KeptOutbox kept_;
    bool numbered_ = false;  ///< the records that were read gave numbers to the messages
    bool sync_ = false;
    Descriptor lock_;  ///< declared before the file, so it is released last
    Descriptor file_;
    std::size_t file_bytes_ = 0;
    std::size_t failed_at_bytes_ = 0;  ///< the size of the file when the last rewrite failed; 0 if it succeeded
    std::string added_;                ///< the buffer of add(), kept for its capacity
};

}  // namespace anel::client
