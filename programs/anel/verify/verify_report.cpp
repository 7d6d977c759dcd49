// Checks a report without the log: each proof must hold, and rows.csv must be what their messages give.
#include <algorithm>
#include <filesystem>
#include <format>
#include <print>
#include <string>
#include <vector>

#include "common/text/concat.hpp"
#include "common/text/lines.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/anel/verify/report.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/print_json.hpp"
#include "store/export/csv_cell.hpp"

namespace anel::command {
namespace {

/// More than the largest report needs for either file.
constexpr std::size_t report_file_bytes_max = std::size_t{3} << 30U;

std::unexpected<Error> report_differs(std::string why) { return failure(ErrorCode::malformed, std::move(why)); }

/// Compares rows.csv with the rows that it must have. It may have gained a byte order mark or CR LF line ends, and lost
/// or gained line ends at its end.
class RowsFile {
public:
    explicit RowsFile(std::string_view text) : rest_{text} {
        constexpr std::string_view mark = "\xef\xbb\xbf";
        if (rest_.starts_with(mark)) rest_.remove_prefix(mark.size());
    }

    Result<std::vector<std::string>> take_header() {
        std::vector<std::string> fields;
        auto cells = rest_;
        while (auto field = take_exact_cell(cells)) {
            if (!check_field(fields.emplace_back(std::move(*field)))) break;
            if (cells.starts_with(',')) {
                cells.remove_prefix(1);
                continue;
            }
            has_carriage_returns_ = cells.starts_with('\r');
            if (take(csv_header(fields))) return fields;
        }
        return report_differs(
            "the header of rows.csv is not as anel export wrote it. A spreadsheet changes a file when it saves it");
    }

    [[nodiscard]] bool take(std::string_view row) {
        std::string expected;
        for (const char byte : row.substr(0, row.size() - 1)) {
            if (byte == '\n' && has_carriage_returns_ && !expected.ends_with('\r')) expected += '\r';
            expected += byte;
        }
        if (!rest_.starts_with(expected)) return false;
        rest_.remove_prefix(expected.size());
        const std::string_view line_end = has_carriage_returns_ ? "\r\n" : "\n";
        if (!rest_.starts_with(line_end)) return is_at_end();
        rest_.remove_prefix(line_end.size());
        return true;
    }
    [[nodiscard]] bool is_at_end() const { return rest_.find_first_not_of("\r\n") == rest_.npos; }

private:
    std::string_view rest_;
    bool has_carriage_returns_ = false;
};

struct ProvenRows {
    std::uint64_t count = 0;
    Sequence first;
    signing::Proof last;
    std::vector<std::string> offsets;  ///< those of `@day` and `@hour`, such as UTC-03:00
};

/// Checks a proof against the one before it.
Result<void> check_order(const signing::Proof& before, const signing::Proof& proof) {
    const bool is_fork = proof.head.size == before.head.size && proof.head.root != before.head.root;
    if (proof.head.origin != before.head.origin || is_fork) return report_differs("it belongs to another tree");
    if (proof.index <= before.index) return report_differs("it is repeated, or out of order");
    return {};
}

Result<ProvenRows> check_report(std::string_view proofs, RowsFile rows, const TimeZone& zone,
                                const signing::PublicKey& key) {
    ProgressLine progress{"verify"};
    const auto columns = ANEL_TRY(rows.take_header());
    FieldRows format{columns, zone};
    ProvenRows proven;
    auto rest = proofs;
    do {
        const auto number = ++proven.count;
        auto proof = signing::open_proof(signing::take_proof_text(rest), key, number > 1 ? &proven.last.head : nullptr);
        const auto fits = proof.and_then([&](const signing::Proof& opened) {
            return number > 1 ? check_order(proven.last, opened) : Result<void>{};
        });
        if (!fits) return report_differs(std::format("proof {}: {}", number, fits.error().message()));
        std::string row;
        if (!append_proven_row(row, format, *proof) || !rows.take(row)) {
            return report_differs(std::format("row {} of rows.csv is not what was signed as sequence {}{}", number,
                                              proof->sequence().value,
                                              needs_zone(columns) ? ", or the file zone is changed or missing" : ""));
        }
        if (number == 1) proven.first = proof->sequence();
        proven.last = std::move(*proof);
        progress.show("checking", proofs.size() - rest.size(), proofs.size());
    } while (!rest.empty());
    if (!rows.is_at_end()) return report_differs(std::format("row {} of rows.csv has no proof", proven.count + 1));
    for (const std::int64_t offset : format.fields().offsets()) {
        const auto minutes = std::abs(offset) / 60;
        proven.offsets.push_back(std::format("UTC{}{:02}:{:02}", offset < 0 ? '-' : '+', minutes / 60, minutes % 60));
    }
    if (zone.is_utc() && needs_zone(columns)) proven.offsets = {"UTC+00:00"};
    return proven;
}

Result<TimeZone> read_zone(const Folder& report) {
    constexpr std::size_t zone_bytes_max = 1 << 20;
    const auto file = ANEL_TRY(report.open_file(report_zone_name, O_RDONLY | O_NONBLOCK));
    if (!file.valid()) return TimeZone{};
    const auto text = ANEL_TRY(file.read_small(zone_bytes_max));
    const auto zone = TimeZone::parse(std::string_view{text}.substr(text.find('\n') + 1));
    if (!zone) return report_differs(file.path() + " is not a file from anel export");
    return *zone;
}

Result<ProvenRows> check_report(const std::string& path, const signing::PublicKey& key) {
    const auto folder = ANEL_TRY(Folder::open_as_caller(path));
    const auto proofs = ANEL_TRY(folder.open_file(report_proofs_name, O_RDONLY | O_NONBLOCK));
    const auto rows = ANEL_TRY(folder.open_file(report_rows_name, O_RDONLY | O_NONBLOCK));
    for (const auto* file : {&proofs, &rows}) {
        if (!file->valid()) return report_differs(file->path() + " is missing");
        const auto status = ANEL_TRY(file->status());
        if (!status.is_regular() || status.bytes > report_file_bytes_max)
            return report_differs(file->path() + " is not a file from anel export");
    }
    const auto csv = ANEL_TRY(rows.read_start(rows.status().value_or(FileStatus{}).bytes));
    const auto zone = ANEL_TRY(read_zone(folder));
    return check_report(ANEL_TRY(proofs.read_small(report_file_bytes_max)), RowsFile{csv}, zone, key);
}

}  // namespace

int verify_report(const VerifyFlags& flags, const signing::PublicKey& key) {
    const auto proven = check_report(flags.folder, key);
    if (!proven) {
        if (flags.json) print_json({{"clean", false}, {"difference", proven.error().message()}});
        return fail("verify", proven.error().message(), exit_differs);
    }
    const auto origin = proven->last.head.origin.text();
    if (flags.json) {
        print_json({{"clean", true},
                    {"difference", nullptr},
                    {"origin", origin},
                    {"rows", proven->count},
                    {"first_sequence", proven->first.value},
                    {"last_sequence", proven->last.sequence().value},
                    {"offsets", proven->offsets},
                    {"proves_completeness", false}});
    } else if (!flags.quiet) {
        if (!proven->offsets.empty())
            std::print("Its days and hours are in {}. The zone is not signed.\n", join(proven->offsets, " and "));
        std::print("{}proved: {} signed the messages of {} in rows.csv, between sequences {} and {} of tree {}\n",
                   report_caveats, key.name(), plural(proven->count, "row"), proven->first.value,
                   proven->last.sequence().value, origin);
    }
    return exit_success;
}

}  // namespace anel::command
