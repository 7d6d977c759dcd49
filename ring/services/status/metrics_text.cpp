#include <prometheus/text_serializer.h>

#include <limits>
#include <vector>

#include "ring/core/version.hpp"
#include "ring/os/clock.hpp"
#include "ring/services/status/report_text.hpp"

namespace anel {
namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;

constexpr double seconds_per_us = 1e-6;

class Families {
public:
    void gauge(const char* name, const char* help, double value) {
        add(name, help, MetricType::Gauge).gauge.value = value;
    }
    void gauge(const char* name, const char* help, std::uint64_t value) {
        gauge(name, help, static_cast<double>(value));
    }
    void counter(const char* name, const char* help, std::uint64_t value) {
        add(name, help, MetricType::Counter).counter.value = static_cast<double>(value);
    }
    /// The histogram has microseconds, and Prometheus gets seconds.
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
    /// The histogram knows how many values are below 8, say. Prometheus wants to know how many are 7 or less.
    void sizes(const char* name, const char* help, const Histogram& histogram) {
        constexpr unsigned first = 2;  // 3
        constexpr unsigned last = 18;  // 262,143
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
    /// One gauge for each reader, with its name as a label.
    void of_readers(const char* name, const char* help, const std::vector<ReaderName>& readers, const auto& value_of) {
        if (readers.empty()) return;
        auto& family = families_.emplace_back(MetricFamily{std::string{"anel_"} + name, help, MetricType::Gauge, {}});
        for (const auto& reader : readers) {
            auto& metric = family.metric.emplace_back();
            metric.label.push_back({"reader", reader.name});
            metric.gauge.value = static_cast<double>(value_of(reader));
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

void put_state(Families& out, const Report& report, const ProcessInfo& process) {
    const auto& node = report.node;
    out.labelled("build_info", "The version of this program; the value is always 1.", "version", this_build().version);
    out.gauge("start_time_seconds", "When this process started, in seconds since 1970.",
              static_cast<double>(process.started.wall_us) * seconds_per_us);
    out.gauge("time_seconds", "The clock of this node, in seconds since 1970.",
              static_cast<double>(moment_now().wall_us) * seconds_per_us);
    out.labelled("state", "The phase of this node, as a label; the value is always 1.", "state", state_of(node));
    out.gauge("taking_pushes", "1 while this node accepts messages from clients.",
              std::uint64_t{node.readiness == Readiness::ready});
    out.gauge("epoch", "The epoch of the present view.", node.view ? node.view->epoch.value : node.tip.epoch.value);
    out.gauge("members", "Nodes of the present view.", node.view ? node.view->members.size() : 0);
    out.gauge("nodes_expected", "How many nodes the ring should have; 0: any number.", process.settings.nodes_expected);
    out.gauge("holder", "1 while this node holds the token.", std::uint64_t{node.holder});
    out.gauge("round", "The last decided round that this node knows.", node.tip.round.value);
    out.gauge("durable_round", "Every round up to this one is known to be durable.", node.durable.value);
    out.gauge("sequence", "The ledger sequence of the last decided message.", node.tip.sequence.value);
    out.gauge("pending_messages", "Messages that this node has accepted and that are not yet written.",
              node.pending_messages);
    out.gauge("pending_bytes", "Size of the messages that this node has accepted and that are not yet written.",
              node.pending_bytes);
    out.gauge("sessions", "Sessions of the ledger.", node.sessions);
    out.gauge("clients", "Client ids that this node remembers.", node.clients);
    out.gauge("connections", "Open connections of clients.", report.transport.connections);
    out.gauge("memory_bytes", "Resident memory of this process.", resident_bytes());
    out.gauge("memory_bytes_max", "Most memory that this process uses: the setting memory_bytes.",
              process.settings.memory_bytes);
}

void put_warnings(Families& out, const Report& report, const ProcessInfo& process) {
    const auto health = process.health.now();
    out.gauge("warnings", "How many things this node knows to be wrong; anel status names them.",
              warnings_of(report, process).size());
    out.gauge("log_copies", "Servers whose copy of the replicated log is up to date; 0: this node does not know.",
              health.copies());
    out.gauge("log_copies_wanted", "How many copies the replicated log should have; 0 on one folder.",
              health.copies_wanted());
}

void put_folder(Families& out, const RetentionThread::Seen& seen, const NodeConfig& config) {
    out.labelled("output_format", "The format of the output, as a label; the value is always 1.", "format",
                 name_of(config.format));
    const auto rotation = config.remote_ledger ? config.rotation : seen.settings.rotation_in_force();
    out.gauge("rotation_bytes", "Size at which this node begins a new file of the output; 0: none.", rotation.bytes);
    out.gauge("rotation_seconds", "Period after which this node begins a new file; 0: none.", rotation.seconds);
    out.gauge("retention_bytes", "Most output that this node's folder retains; 0: no limit.",
              seen.settings.retention.bytes);
    out.gauge("retention_seconds", "How long this node's folder retains output; 0: no limit.",
              seen.settings.retention.days * seconds_of_day);
    out.gauge("compress", "1 if rotated files become archives.",
              std::uint64_t{seen.settings.compress != Compress::off});
    out.gauge("disk_size_bytes", "Size of the file system with the data folder; 0: it does not tell.", seen.disk.size);
    out.gauge("disk_available_bytes", "Free space of that file system.", seen.disk.available);
    if (seen.backup_age) {
        out.gauge("backup_age_seconds", "Time since the last successful anel backup --update of this folder began.",
                  static_cast<double>(seen.backup_age->count()));
    }
}

void put_histograms(Families& out, const Report& report, const ProcessInfo& process) {
    const auto& seen = report.histograms;
    out.durations("ack_latency_seconds",
                  "From the arrival of a push to its ack; one push of each client is timed at a time.", seen.ack_us);
    out.durations("lap_seconds", "From sending the token on with an open round to its return.", seen.lap_us);
    out.durations("fsync_seconds", "One fdatasync of the journal by this node.", process.sync_us.now());
    out.sizes("round_messages", "Messages in a round that this node decided.", seen.round_messages);
    out.sizes("batch_messages", "Messages in a push that came to this node.", seen.batch_messages);
}

void put_ring_counters(Families& out, const RingCounters& ring) {
    out.counter("views_total", "Views that this node entered.", ring.views);
    out.counter("tokens_received_total", "How often the token came to this node.", ring.tokens_received);
    out.counter("rounds_decided_total", "Rounds that this node decided.", ring.rounds_decided);
    out.counter("messages_decided_total", "Messages of rounds that this node decided.", ring.messages_decided);
    out.counter("output_bytes_total", "Size of the text in output.txt of the rounds that this node decided.",
                ring.output_bytes);
    out.counter("rounds_fenced_total",
                "Rounds of this node that were refused because the ring had continued without it.", ring.rounds_fenced);
    out.counter("rounds_disk_full_total", "Rounds of this node that were refused because the disk was full.",
                ring.rounds_disk_full);
    out.counter("grants_total", "Epochs that this node was granted.", ring.grants);
    out.counter("grants_refused_total", "Epochs that this node asked for and was not granted.", ring.grants_refused);
    out.counter("checkpoints_total", "Checkpoints that this node began.", ring.checkpoints);
    out.counter("client_frames_total", "Frames that clients sent to this node.", ring.client_frames);
    out.counter("acks_total", "Acks sent to clients of the msgpack protocol.", ring.acks);
    out.counter("rejects_total", "Rejects sent to clients.", ring.rejects);
    out.counter("client_unusable_total", "Requests from clients that were malformed or too large.", ring.unusable);
    out.counter("busys_total", "Busy answers sent to clients.", ring.busys);
}

void put_transport_counters(Families& out, const TransportCounters& counters) {
    const auto& [links, control, clients, guard, connections] = counters;
    out.counter("connections_refused_total", "Connections that were closed because there were too many.",
                guard.refused);
    out.counter("connections_cut_total", "Connections that were closed because memory was at its limit.", guard.cut);
    out.counter("client_answers_dropped_total", "Answers to clients that were gone or did not read.", clients.dropped);
    out.counter("client_malformed_total", "Messages from clients that were dropped because they were not requests.",
                clients.malformed);
    out.counter("control_received_total", "Control messages from other nodes.", control.received);
    out.counter("control_malformed_total", "Control messages that could not be read.", control.malformed);
    out.counter("link_received_total", "Messages that came over links.", links.received);
    out.counter("link_sent_total", "Messages sent over links.", links.sent);
    out.counter("link_refused_total", "Messages that a link had no capacity for.", links.refused);
    out.counter("link_malformed_total", "Messages received over links that could not be read.", links.malformed);
    out.counter("link_dropped_total", "Links whose connection was lost.", links.dropped);
}

void put_refusals(Families& out, const RefusalCounters& refusals) {
    out.counter("bad_handshakes_total",
                "Connections without a key that is needed, with one that is not, or with that of another ring.",
                refusals.bad_handshakes);
    out.counter("control_refused_total", "Connections that were refused because no living node has their key.",
                refusals.no_node);
    out.counter("client_unknown_key_total",
                "Connections that were refused because their key is unknown or lacks the right.", refusals.unknown_key);
    out.counter("client_wrong_name_total", "Requests that were refused because the key is for other client ids.",
                refusals.wrong_name);
    out.counter("http_without_token_total", "HTTP requests that were refused because they need the page's token.",
                refusals.http_without_token);
    out.counter("http_other_site_total", "HTTP requests that were refused because a page of another site made them.",
                refusals.http_other_site);
    out.counter("http_malformed_total",
                "HTTP requests that were too long, could not be read, or were neither GET nor HEAD.",
                refusals.http_malformed);
}

void put_output_feed(Families& out, const FeedMetrics& feed) {
    out.gauge("feed_connections", "Open connections of readers of the output feed.", feed.connections.load());
    out.gauge("feed_waiting", "Readers that wait for new output at this node.", feed.waiting.load());
    out.gauge("feed_round", "The last round that readers could get from this node at their last request.",
              feed.round.load());
    out.counter("feed_answers_total", "Answers with output that were sent to readers.", feed.answers.load());
    out.counter("feed_bytes_total", "Bytes of output that were sent to readers.", feed.bytes.load());
    out.counter("feed_refused_total", "Requests from readers that were refused.", feed.refused.load());
    out.counter("feed_malformed_total", "Messages from readers that were dropped because they were not requests.",
                feed.malformed.load());
    out.counter("feed_dropped_total", "Answers to readers that were gone or did not read.", feed.dropped.load());
}

void put_readers(Families& out, const std::vector<ReaderName>& readers, Sequence end) {
    out.of_readers("reader_sequence", "The last message that a named reader of this node's folder has handled.",
                   readers, [](const ReaderName& reader) { return reader.committed_to.value; });
    out.of_readers("reader_behind_messages", "Messages that a named reader has not handled yet.", readers,
                   [end](const ReaderName& reader) { return reader.behind(end); });
}

}  // namespace

std::string metrics_text(const Report& report, const ProcessInfo& process) {
    Families out;
    put_state(out, report, process);
    put_warnings(out, report, process);
    const auto folder = process.retention.seen();
    put_folder(out, folder, process.settings.node);
    put_histograms(out, report, process);
    put_ring_counters(out, report.ring);
    put_transport_counters(out, report.transport);
    put_refusals(out, report.refusals);
    put_output_feed(out, process.output_feed);
    put_readers(out, folder.readers, report.node.tip.sequence);
    return out.text();
}

}  // namespace anel
