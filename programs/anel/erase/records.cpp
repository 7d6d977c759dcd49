#include "programs/anel/erase/records.hpp"

#include <algorithm>
#include <chrono>
#include <format>
#include <functional>
#include <iterator>
#include <vector>

#include "anel/client.hpp"
#include "common/base/random_number.hpp"
#include "common/files/users/privilege.hpp"
#include "common/protocol/client_protocol.hpp"
#include "programs/anel/support/await_head.hpp"
#include "programs/shared/cli/command.hpp"
#include "store/read/copy_list.hpp"
#include "store/read/folder_source.hpp"

namespace anel::command {
namespace {

std::unexpected<ReadError> not_recorded(const client::ClientError& error) {
    return read_failure(ReadFault::unreadable, "cannot store the record of the erasure: " + to_text(error));
}

ReadResult<void> send_record(client::Client& sender, const Erasure& erasure, std::chrono::milliseconds timeout,
                             std::vector<StoredRecord>& records) {
    const auto outcome = sender.send(record_of(erasure), timeout);
    if (const auto* durable = std::get_if<client::Durable>(&outcome)) {
        if (durable->sequence) records.push_back({{}, *durable->sequence, erasure});
        return {};
    }
    if (const auto* unknown = std::get_if<client::Unknown>(&outcome)) return not_recorded(*unknown);
    const auto& [sequences, reason, copy] = erasure;
    const auto& refused = std::get<client::Refused>(outcome);
    if (refused.code != client::Code::too_large || sequences.ranges().size() <= 1) return not_recorded(refused);
    const Sequence middle = std::next(sequences.ranges().begin(), std::ssize(sequences.ranges()) / 2)->first;
    ANEL_TRY(send_record(sender, {sequences.within({1}, {middle.value - 1}), reason, copy}, timeout, records));
    return send_record(sender, {sequences.within(middle, {INT64_MAX}), reason, copy}, timeout, records);
}

/// Clients read their key files as the caller, and the owner's ids do not reach threads that are already running.
ReadResult<void> with_running_ring(const RotateOptions& options,
                                   const std::function<ReadResult<void>(const ChosenRing&)>& talk) {
    leave_data_folder();
    auto done = [&]() -> ReadResult<void> {
        const auto ring = ANEL_TRY(choose_ring(options.nodes, options.folder));
        if (!ring.nodes.empty()) return talk(ring);
        return read_failure(ReadFault::unreadable,
                            std::format("no node is running in {}. Start the ring, which has to record the erasure "
                                        "and clear its journal",
                                        options.folder));
    }();
    leave_data_folder();
    ANEL_TRY(enter_data_folder(options.folder));
    return done;
}

/// Opens a session, calls `use`, and ends the session.
ReadResult<void> with_session(const RotateOptions& flags, const std::function<ReadResult<void>(client::Client&)>& use) {
    return with_running_ring(flags, [&](const ChosenRing& ring) -> ReadResult<void> {
        auto options = ring.client_options();
        options.ephemeral = options.claim_at_start = true;
        const auto one_time_key = ANEL_TRY(prove_write_access(flags, ring));
        if (one_time_key) {
            options.client_id = std::format("{}{:016x}", erase_prefix, random_number());
            options.key_file = one_time_key->key_file();
        } else if (!flags.key_file.empty()) {
            options.key_file = flags.key_file;
        }
        auto sender = client::Client::open(std::move(options));
        if (!sender) return not_recorded(sender.error());
        auto used = use(*sender);
        const std::chrono::milliseconds timeout{used ? timeout_ms_of(flags.timeout_s) : 0};
        if (sender->close(timeout, client::OnClose::end_session) || !used) return used;
        auto error = sender->last_error().value_or(client::ClientError{client::Code::timeout, "no answer in time"});
        if (one_time_key && error.code == client::Code::wrong_name)
            error.text += "; upgrade the nodes, or add --key with one that may push";
        return not_recorded(error);
    });
}

}  // namespace

ReadResult<void> check_ring_accepts(const RotateOptions& ring) {
    return with_session(ring, [](client::Client&) { return ReadResult<void>{}; });
}

ReadResult<SequenceSet> store_record(const RotateOptions& ring, const FolderReader& folder, const Erasure& erasure) {
    const std::chrono::milliseconds timeout{timeout_ms_of(ring.timeout_s)};
    std::vector<StoredRecord> records;
    ANEL_TRY(
        with_session(ring, [&](client::Client& sender) { return send_record(sender, erasure, timeout, records); }));
    SequenceSet sequences;
    for (auto& record : records) {
        record.ledger = folder.identity().id;
        sequences.add(record.sequence);
    }
    if (!erasure.sequences.empty()) ANEL_TRY(add_stored_records(folder.folders(), records));
    return sequences;
}

ReadResult<void> rotate_for_erasure(const RotateOptions& ring) {
    return with_running_ring(ring, [&](const ChosenRing&) -> ReadResult<void> {
        // A key that was given may be one for sending only.
        ANEL_TRY(rotate_now({ring.folder, ring.nodes, "", ring.timeout_s}, "erase"));
        return {};
    });
}

bool is_in_log(const StoredRecord& record, const FolderReader& folder) {
    const auto& ledger = folder.identity();
    return record.sequence <=
           (record.ledger == ledger.id ? folder.end() : ledger.left(record.ledger).value_or(Sequence{}));
}

ReadResult<bool> prove_records(FolderReader& folder, const std::string& heads, double timeout_s) {
    auto records = ANEL_TRY(read_stored_records(folder.folders()));
    const Sequence oldest = ANEL_TRY(folder.find({})).oldest;
    std::erase_if(records, [&](const StoredRecord& record) {
        return !record.proof.empty() || !is_in_log(record, folder) || record.sequence < oldest;
    });
    if (records.empty() || heads.empty()) return records.empty();
    FolderSource source{folder.folders().path};
    static_cast<void>(await_head(source, heads, records.back().sequence, std::min(timeout_s, head_timeout_s)));
    const auto list = signing::HeadList::open(heads);
    if (!list) return false;
    for (auto& record : records) {
        const auto head = list->covering(record.sequence).value_or(std::nullopt);
        if (!head) continue;
        if (const auto proof = make_proof(source, {*list, *head, record.sequence})) record.proof = proof->text();
    }
    ANEL_TRY(add_stored_records(folder.folders(), records));
    return !records.back().proof.empty();
}

}  // namespace anel::command
