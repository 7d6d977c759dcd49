#include <prometheus/text_serializer.h>

#include <limits>
#include <vector>

#include "common/os/clock.hpp"
#include "programs/aneld/monitoring/report_text.hpp"

namespace anel {
namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;
using Reader = ReportedStatus::Reader;

constexpr double seconds_per_us = 1e-6;

class Families {
public:
    void gauge(const char* name, const char* help, auto value) {
        add(name, help, MetricType::Gauge).gauge.value = static_cast<double>(value);
    }
    void counter(const char* name, const char* help, std::uint64_t value) {
        add(name, help, MetricType::Counter).counter.value = static_cast<double>(value);
    }
    /// Converts the histogram from microseconds to seconds.
    void durations(const char* name, const char* help, const Histogram& histogram) {
        constexpr unsigned first = 4;  // 16 us
        constexpr unsigned last = 24;  // 16.8 s
        auto& out = add(name, help, MetricType::Histogram).histogram;
        for (auto power = first; power <= last; ++power) {
            out.bucket.push_back(
                {histogram.below_power(power), static_cast<double>(std::uint64_t{1} << power) * seconds_per_us});
        }
        close(out, histogram, seconds_per_us);
    }
    /// Histogram's upper bounds are exclusive and Prometheus's are inclusive, so "below 8" becomes le="7".
    void sizes(const char* name, const char* help, const Histogram& histogram) {
        constexpr unsigned first = 2;  // the bucket le="3"
        constexpr unsigned last = 18;  // the bucket le="262143"
        auto& out = add(name, help, MetricType::Histogram).histogram;
        out.bucket.push_back({histogram.in_bucket(0) + histogram.in_bucket(1), 1.0});
        for (auto power = first; power <= last; ++power) {
            out.bucket.push_back({histogram.below_power(power), static_cast<double>((std::uint64_t{1} << power) - 1)});
        }
        close(out, histogram, 1.0);
    }
    void labelled(const char* name, const char* help, const char* label, std::string_view value) {
        auto& metric = add(name, help, MetricType::Gauge);
        metric.label.push_back({label, std::string{value}});
        metric.gauge.value = 1;
    }
    /// Adds one gauge per reader, labelled with the reader's name.
    void of_readers(const char* name, const char* help, const std::vector<Reader>& readers,
                    std::uint64_t Reader::* value) {
        if (readers.empty()) return;
        auto& family = families_.emplace_back(MetricFamily{std::string{"anel_"} + name, help, MetricType::Gauge, {}});
        for (const auto& reader : readers) {
            auto& metric = family.metric.emplace_back();
            metric.label.push_back({"reader", reader.name});
            metric.gauge.value = static_cast<double>(reader.*value);
        }
    }
    [[nodiscard]] std::string text() const { return prometheus::TextSerializer{}.Serialize(families_); }

private:
    ClientMetric& add(const char* name, const char* help, MetricType type) {
        families_.push_back({std::string{"anel_"} + name, help, type, {ClientMetric{}}});
        return families_.back().metric.front();
    }
    static void close(ClientMetric::Histogram& out, const Histogram& histogram, double unit) {
        out.bucket.push_back({histogram.count(), std::numeric_limits<double>::infinity()});
        out.sample_count = histogram.count();
        out.sample_sum = static_cast<double>(histogram.sum()) * unit;
    }

    std::vector<MetricFamily> families_;
};

void put_state(Families& out, const ReportedStatus& status, const Report& report, const ProcessInfo& process) {
    out.labelled("build_info", "The Anel version, as a label; the value is always 1.", "version", status.version);
    out.gauge("start_time_seconds", "Start time of this process, in Unix seconds.",
              static_cast<double>(process.started.wall_us) * seconds_per_us);
    out.gauge("time_seconds", "Current time on this node, in Unix seconds.",
              static_cast<double>(moment_now().wall_us) * seconds_per_us);
    out.labelled("state", "The state of this node, as a label; the value is always 1.", "state", status.state);
    out.gauge("taking_pushes", "1 while this node accepts messages from clients.", status.taking_pushes);
    out.gauge("epoch", "The current epoch.", status.epoch);
    out.gauge("members", "Number of nodes currently in the ring.", status.members.size());
    out.gauge("nodes_expected", "Expected number of nodes, or 0 if not set.", status.nodes_expected);
    out.gauge("holder", "1 while this node holds the token.", status.holder);
    out.gauge("round", "The latest written round known to this node.", status.round);
    out.gauge("durable_round", "The highest round known to be durable.", status.durable_round);
    out.gauge("sequence", "Sequence number of the last message written.", status.sequence);
    out.gauge("pending_messages", "Messages accepted by this node but not yet written.", status.pending_messages);
    out.gauge("pending_bytes", "Total size of the messages accepted by this node but not yet written.",
              status.pending_bytes);
    out.gauge("sessions", "Number of client sessions in the ledger.", status.sessions);
    out.gauge("sessions_resumable",
              "Sessions that are not ephemeral and were used within the last day, so they cannot be evicted.",
              report.node.resumable_sessions);
    out.gauge("sessions_limit", "Maximum number of sessions.", process.settings.node.sessions);
    out.gauge("idempotency_keys", "Number of idempotency keys that the ledger remembers.", status.idempotency_keys);
    if (status.idempotency_window_seconds) {
        out.gauge("idempotency_window_seconds",
                  "Age up to which the idempotency keys of every sender are remembered, once there are 100,000.",
                  *status.idempotency_window_seconds);
    }
    out.gauge("clients", "Number of client ids tracked by this node.", status.clients);
    out.gauge("connections", "Open client connections.", status.connections);
    out.gauge("memory_bytes", "Resident memory of this process.", status.memory_bytes);
    out.gauge("memory_bytes_max", "Memory limit of this process (the memory_bytes setting).", status.memory_bytes_max);
}

void put_warnings(Families& out, const ReportedStatus& status, const Report& report) {
    out.gauge("warnings", "Number of active warnings; run anel status to list them.", status.warnings.size());
    out.gauge("slow_acks", "1 if acks at this node have been taking over 0.5 s for about half a minute.",
              report.slow_acks);
    out.gauge("log_copies", "Number of up-to-date replicas of the NATS stream, or 0 if unknown.",
              status.copies.value_or(0));
    out.gauge("log_copies_wanted", "Configured number of replicas of the NATS stream, or 0 without NATS.",
              status.copies_wanted.value_or(0));
}

void put_folder(Families& out, const FolderReport& scan, const NodeConfig& config) {
    out.labelled("output_format", "The format of the output, as a label; the value is always 1.", "format",
                 name_of(config.format));
    const auto rotation = config.remote_ledger ? config.rotation : scan.settings.rotation_in_force();
    out.gauge("rotation_bytes", "Size at which output.txt is rotated, or 0 if disabled.", rotation.bytes);
    out.gauge("rotation_seconds", "Interval at which output.txt is rotated, or 0 if disabled.", rotation.seconds);
    out.gauge("retention_bytes", "Retention size limit, or 0 if unlimited.", scan.settings.retention.bytes);
    out.gauge("retention_seconds", "Retention period, or 0 if unlimited.",
              scan.settings.retention.days * seconds_of_day);
    out.gauge("compress", "1 if rotated files are compressed.", scan.settings.compress != Compress::off);
    out.gauge("disk_size_bytes", "Size of the data folder's file system, or 0 if unknown.", scan.disk.size);
    out.gauge("disk_available_bytes", "Free space on the data folder's file system.", scan.disk.available);
    if (scan.backup_age) {
        out.gauge("backup_age_seconds",
                  "Time since the start of the last successful anel backup --update of this folder.",
                  scan.backup_age->count());
    }
    out.gauge("backups_failed", "Number of backups whose last anel backup --update has failed.",
              scan.count(WarningCode::backup_failed));
    out.gauge("backup_blocks_retention", "1 if a file is due for deletion, but an incremental backup still lacks it.",
              scan.is_held_by_backup);
    if (scan.upload_age) {
        out.gauge("upload_age_seconds",
                  "Time since the start of the last successful off-site upload, or since 1970 if all have failed.",
                  scan.upload_age->count());
    }
}

void put_histograms(Families& out, const Report& report, const ProcessInfo& process) {
    const auto& histograms = report.histograms;
    out.durations("ack_latency_seconds",
                  "Time from receiving a push to acknowledging it, sampled one push per client at a time.",
                  histograms.ack_us);
    out.durations("lap_seconds", "Time for the token to travel around the ring while collecting messages.",
                  histograms.lap_us);
    out.durations("fsync_seconds", "Duration of fdatasync calls on the journal.", process.sync_us.now());
    out.sizes("round_messages", "Number of messages per round written by this node.", histograms.round_messages);
    out.sizes("batch_messages", "Number of messages per push received.", histograms.batch_messages);
}

void put_ring_counters(Families& out, const RingCounters& ring) {
    out.counter("views_total", "Number of times this node has joined a newly formed ring.", ring.views);
    out.counter("views_unplanned_total", "View changes not caused by a node that joined or left gracefully.",
                ring.unplanned_views);
    out.counter("tokens_received_total", "Number of times this node has received the token.", ring.tokens_received);
    out.counter("rounds_decided_total", "Rounds written by this node.", ring.rounds_decided);
    out.counter("messages_decided_total", "Messages written by this node.", ring.messages_decided);
    out.counter("output_bytes_total", "Bytes of output written by this node.", ring.output_bytes);
    out.counter("rounds_fenced_total",
                "Rounds that this node could not write because the ring had continued without it.", ring.rounds_fenced);
    out.counter("rounds_disk_full_total", "Rounds that this node could not write because the disk was full.",
                ring.rounds_disk_full);
    out.counter("grants_total", "New epochs started by this node.", ring.grants);
    out.counter("grants_refused_total", "Failed attempts by this node to start a new epoch.", ring.grants_refused);
    out.counter("checkpoints_total", "Checkpoints started by this node.", ring.checkpoints);
    out.counter("client_frames_total", "Frames received from clients.", ring.client_frames);
    out.counter("acks_total", "Acks sent to clients, including OK for plain text.", ring.acks);
    out.counter("rejects_total", "Requests refused for any reason but overload or a routine one, including plain text.",
                ring.rejects - ring.routine_rejects);
    out.counter("rejects_routine_total", "Requests refused during a change of view, or for an idempotency conflict.",
                ring.routine_rejects);
    out.counter("client_unusable_total", "Client requests that were malformed or too large.", ring.unusable);
    out.counter("busys_total", "Requests refused as busy, including plain text.", ring.busys);
}

void put_transport_counters(Families& out, const TransportCounters& counters) {
    const auto& [links, control, clients, guard, connections] = counters;
    out.counter("connections_refused_total", "Connections closed because the connection limit was reached.",
                guard.refused);
    out.counter("connections_cut_total", "Connections closed because the memory limit was reached.", guard.cut);
    out.counter("client_answers_dropped_total", "Responses dropped because the client had disconnected.",
                clients.dropped);
    out.counter("client_malformed_total", "Client messages dropped because they were not valid requests.",
                clients.malformed);
    out.counter("control_received_total", "Control messages received from other nodes.", control.received);
    out.counter("control_malformed_total", "Control messages that could not be parsed.", control.malformed);
    out.counter("link_received_total", "Messages received from neighbouring nodes.", links.received);
    out.counter("link_sent_total", "Messages sent to neighbouring nodes.", links.sent);
    out.counter("link_refused_total", "Messages that could not be queued for a neighbouring node.", links.refused);
    out.counter("link_malformed_total", "Messages from neighbouring nodes that could not be parsed.", links.malformed);
    out.counter("link_dropped_total", "Lost connections to neighbouring nodes.", links.dropped);
}

void put_refusals(Families& out, const RefusalCounters& refusals) {
    out.counter("bad_handshakes_total",
                "Handshakes that failed because the key was missing, unexpected, or for another ring.",
                refusals.bad_handshakes);
    out.counter("control_refused_total", "Peer connections rejected because the key does not belong to a running node.",
                refusals.no_node);
    out.counter("client_unknown_key_total",
                "Clients rejected because their key is unknown or lacks permission, or because a ring without keys "
                "serves only its own machine.",
                refusals.unknown_key);
    out.counter("client_wrong_name_total", "Requests rejected because the key does not allow the client id.",
                refusals.wrong_name);
    out.counter("http_without_token_total", "HTTP requests rejected because they lacked a valid status page token.",
                refusals.http_without_token);
    out.counter("http_other_site_total", "Cross-site HTTP requests rejected.", refusals.http_other_site);
    out.counter("http_malformed_total", "HTTP requests that were too long, malformed, or neither GET nor HEAD.",
                refusals.http_malformed);
}

void put_output_feed(Families& out, const FeedMetrics& feed) {
    out.gauge("feed_connections", "Open connections to the feed.", feed.connections.load());
    out.gauge("feed_waiting", "Readers waiting for new messages on this node.", feed.waiting.load());
    out.gauge("feed_round", "The newest round available from the feed, as of the most recent request.",
              feed.round.load());
    out.counter("feed_answers_total", "Batches of output sent to readers.", feed.answers.load());
    out.counter("feed_bytes_total", "Bytes of output sent to readers.", feed.bytes.load());
    out.counter("feed_refused_total", "Feed requests rejected.", feed.refused.load());
    out.counter("feed_malformed_total", "Reader messages dropped because they were not valid requests.",
                feed.malformed.load());
    out.counter("feed_dropped_total", "Responses dropped because the reader had disconnected.", feed.dropped.load());
}

void put_readers(Families& out, const std::vector<Reader>& readers) {
    out.of_readers("reader_sequence", "Sequence number of the last message that a named reader has processed.", readers,
                   &Reader::sequence);
    out.of_readers("reader_behind_messages", "Messages that a named reader has not yet processed.", readers,
                   &Reader::behind);
}

}  // namespace

std::string metrics_text(const Report& report, const ProcessInfo& process) {
    Families out;
    const auto status = status_of(report, process);
    put_state(out, status, report, process);
    put_warnings(out, status, report);
    put_folder(out, report.folder, process.settings.node);
    put_histograms(out, report, process);
    put_ring_counters(out, report.ring);
    put_transport_counters(out, report.transport);
    put_refusals(out, report.refusals);
    put_output_feed(out, process.output_feed);
    put_readers(out, status.readers);
    return out.text();
}

}  // namespace anel
