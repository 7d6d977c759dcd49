#include "programs/anel/erase/record.hpp"

#include <chrono>
#include <iterator>

#include "anel/client.hpp"
#include "common/files/users/privilege.hpp"
#include "programs/anel/support/chosen_ring.hpp"
#include "programs/anel/support/rotation.hpp"
#include "store/read/erasure_record.hpp"

namespace anel::command {
namespace {

std::unexpected<ReadError> not_recorded(const client::ClientError& error) {
    return read_failure(ReadFault::unreadable, "cannot store the record of the erasure: " + to_text(error));
}

ReadResult<void> send_record(client::Client& sender, const Erasure& erasure, std::chrono::milliseconds timeout,
                             SequenceSet& records) {
    const auto outcome = sender.send(record_of(erasure), timeout);
    if (const auto* durable = std::get_if<client::Durable>(&outcome)) {
        if (durable->sequence) records.add(*durable->sequence);
        return {};
    }
    if (const auto* unknown = std::get_if<client::Unknown>(&outcome)) return not_recorded(*unknown);
    const auto& ranges = erasure.sequences.ranges();
    const auto& refused = std::get<client::Refused>(outcome);
    if (refused.code != client::Code::too_large || ranges.size() == 1) return not_recorded(refused);
    const Sequence middle = std::next(ranges.begin(), std::ssize(ranges) / 2)->first;
    ANEL_TRY(
        send_record(sender, {erasure.sequences.within({1}, {middle.value - 1}), erasure.reason}, timeout, records));
    return send_record(sender, {erasure.sequences.within(middle, {INT64_MAX}), erasure.reason}, timeout, records);
}

/// Opens a session, calls `use`, and ends the session.
ReadResult<void> with_session(const EraseFlags& flags, const std::function<ReadResult<void>(client::Client&)>& use) {
    const auto ring = ANEL_TRY(choose_ring(flags.nodes, flags.folder));
    if (ring.nodes.empty()) {
        return read_failure(
            ReadFault::unreadable,
            "no node is running in " + flags.folder + ". Start the ring, which has to store the record of the erasure");
    }
    auto options = ring.client_options();
    options.ephemeral = options.claim_at_start = true;
    if (!flags.key_file.empty()) options.key_file = flags.key_file;
    auto sender = client::Client::open(std::move(options));
    if (!sender) return not_recorded(sender.error());
    auto used = use(*sender);
    const std::chrono::milliseconds timeout{used ? timeout_ms_of(flags.timeout_s) : 0};
    if (sender->close(timeout, client::OnClose::end_session) || !used) return used;
    return not_recorded(sender->last_error().value_or(client::ClientError{client::Code::timeout, "no answer in time"}));
}

/// Clients read their key files as the caller, and the owner's ids do not reach threads that are already running.
ReadResult<void> as_caller(const EraseFlags& flags, const std::function<ReadResult<void>()>& talk) {
    leave_data_folder();
    auto done = talk();
    leave_data_folder();
    ANEL_TRY(enter_data_folder(flags.folder));
    return done;
}

}  // namespace

ReadResult<void> check_ring_accepts(const EraseFlags& flags) {
    return as_caller(flags, [&] { return with_session(flags, [](client::Client&) { return ReadResult<void>{}; }); });
}

ReadResult<void> record_and_rotate(const EraseFlags& flags, const Erasure& erasure, SequenceSet& records) {
    return as_caller(flags, [&]() -> ReadResult<void> {
        const std::chrono::milliseconds timeout{timeout_ms_of(flags.timeout_s)};
        ANEL_TRY(with_session(flags,
                              [&](client::Client& sender) { return send_record(sender, erasure, timeout, records); }));
        ANEL_TRY(rotate_now(
            {.folder = flags.folder, .nodes = flags.nodes, .key_file = "", .timeout_s = flags.timeout_s}, "erase"));
        return {};
    });
}

}  // namespace anel::command
