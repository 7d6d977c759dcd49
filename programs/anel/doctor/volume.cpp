#include <cerrno>
#include <format>

#include "common/files/data_folder/folders.hpp"
#include "common/files/data_folder/power_cut_risk.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/doctor/checks.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/opened_ledger.hpp"
#include "ring/ledger/register_files.hpp"
#include "store/replication/replica/replica_folder.hpp"
#include "store/verify/verify.hpp"

namespace anel::command::doctor {
namespace {

constexpr std::uint64_t mib = 1024 * 1024;
/// A node may refuse to start with less free space than this, because it needs room for a new epoch and a checkpoint.
constexpr std::uint64_t free_bytes_min = 1 * mib;
constexpr std::uint64_t free_files_min = 16;
/// Warn if there is free space for fewer than this many journal segments. A node preallocates space, and deletes a
/// segment only once a checkpoint covers it.
constexpr std::uint64_t free_segments_min = 4;

/// The numbers come from linux/magic.h. The name is only for display; unsupported file systems are rejected elsewhere.
std::string file_system_named(std::uint32_t magic) {
    switch (magic) {
        case 0xef53: return "ext4";
        case 0x58465342: return "xfs";
        case 0x9123683e: return "btrfs";
        case 0x01021994: return "tmpfs";
        case 0x794c7630: return "overlayfs";
        case 0x2fc12fc1: return "zfs";
        case 0xf2f52010: return "f2fs";
        default: return std::format("file system {:#x}", magic);
    }
}

Finding kind_of(const std::string& folder, const Folders& folders) {
    const auto type = folders.data.file_system_type();
    const auto status = folders.data.status();
    if (!type || !status) return {Level::fail, "volume", folder, (type ? status.error() : type.error()).message()};
    const auto owner =
        std::format("{}, owner uid {}, mode {:o}", file_system_named(*type), status->owner, status->mode & 07777U);
    return {Level::ok, "volume", folder, owner};
}

Finding free_space_of(const std::string& folder, const Folders& folders, const Settings& settings) {
    const auto volume = folders.data.volume();
    if (!volume) return {Level::fail, "space", folder, volume.error().message()};
    // Try an actual allocation, because the user's disk quota may be exhausted even if the disk has free space.
    if (const auto tried = try_free_space(folders.data, free_bytes_min);
        !tried && tried.error().error_number == EDQUOT) {
        return {Level::fail, "space", folder, explain(folders, {}, EDQUOT).error().message()};
    }
    const std::uint64_t bytes = volume->free_bytes;
    const auto free = std::format("{} MiB free", bytes / mib);
    if (bytes < free_bytes_min) {
        return {Level::fail, "space", folder, free + ": free some space; a node may refuse to start"};
    }
    // Some file systems, such as btrfs, allocate inodes dynamically and report 0.
    if (volume->inodes != 0 && volume->free_inodes < free_files_min) {
        return {Level::fail, "space", folder,
                std::format("only {} can be created; delete some files", plural(volume->free_inodes, "more file"))};
    }
    if (bytes < free_segments_min * settings.node.segment_bytes) {
        return {Level::warn, "space", folder,
                std::format("{}, less than {} journal segments (ANEL_SEGMENT_BYTES): free some space soon", free,
                            free_segments_min)};
    }
    return {Level::ok, "space", folder, free};
}

/// Tests the features of the file system that a ledger needs.
Finding probe_file_system(const std::string& folder, const Folders& folders) {
    const Folders beside{.path = folders.path, .data = folders.data, .anel = folders.data};
    if (const auto fit = try_file_system(beside); !fit) {
        return {Level::fail, "file system", folder, fit.error().message()};
    }
    return {Level::ok, "file system", folder, "supports links, preallocation, shared memory mappings and fsync"};
}

Finding without_ledger(const std::string& folder, const Folders& folders) {
    const auto output = OutputReader::open(folders);
    const auto size = output && *output ? (*output)->size() : Result<std::uint64_t>{0};
    if (!output || !size) return {Level::fail, "ledger", folder, (output ? size.error() : output.error()).message()};
    if (*size > 0) {
        return {Level::fail, "ledger", folder,
                std::format("none, but {} has {}. If .anel was moved, move it back. Otherwise, move the file away, or "
                            "keep its text with anel repair --adopt {}; either way, the new ring will have no keys",
                            output_name, plural(*size, "byte"), folder)};
    }
    return {Level::ok, "ledger", folder, "none yet; the first node creates it"};
}

Finding ledger_in(const std::string& folder, const Settings& settings) {
    const auto failed = [&](const Error& error) -> Finding {
        return {Level::fail, "ledger", folder,
                (settings.ledger.empty() ? error : with_hint_for_replica(error)).message()};
    };
    auto opened = open_to_read(folder);
    if (!opened) return failed(opened.error());
    // A replica requires ANEL_LEDGER. If a node is already running on the folder, it must have that setting, so do not
    // report an error just because our own environment lacks it.
    const bool lacks_log = settings.ledger.empty() && !RegisterFiles::has_node(folder);
    for (const auto& checked : {opened->folders.allows(lacks_log ? Intent::run : Intent::replicate),
                                check_start(opened->folders, opened->file, opened->mark, opened->output)}) {
        if (checked) continue;
        if (!settings.ledger.empty() && checked.error().code == ErrorCode::modified_externally &&
            is_whole_copy(folder).value_or(false)) {
            return {Level::ok, "ledger", folder, "a copy; the node will adopt it when it starts"};
        }
        return failed(checked.error());
    }
    const auto report = verify_ledger(opened->view(), opened->output, VerifyScope::journal);
    if (!report) return failed(report.error());
    for (const auto& finding : report->findings) {
        // Writes lost from the page cache are recovered automatically when the next epoch starts.
        const bool is_recovered = report->awaits_recovery && finding.kind == FindingKind::differs;
        if (finding.is_fault && !is_recovered) return failed({ErrorCode::modified_externally, finding.line()});
    }
    return {Level::ok, "ledger", folder, "intact as far back as the journal goes (anel verify checks everything)"};
}

}  // namespace

Finding check_file_system(const std::string& folder) {
    const auto folders = DataFolder::open(folder, Intent::fill);
    return folders ? probe_file_system(folder, *folders)
                   : Finding{Level::fail, "volume", folder, folders.error().message()};
}

Findings check_volume(const Settings& settings) {
    const auto& folder = settings.data;
    auto folders = DataFolder::open(folder, Intent::fill);
    if (!folders) return {{Level::fail, "volume", folder, folders.error().message()}};
    Findings findings{kind_of(folder, *folders), free_space_of(folder, *folders, settings),
                      probe_file_system(folder, *folders)};
    if (const auto risk = power_cut_risk(folder); !risk.empty())
        findings.push_back({Level::warn, "power cut", folder, risk});
    const auto inner = folders->reload();
    if (!inner) findings.push_back({Level::fail, "ledger", folder, inner.error().message()});
    else if (!folders->anel.valid() && !folders->is_closed()) findings.push_back(without_ledger(folder, *folders));
    else findings.push_back(ledger_in(folder, settings));
    return findings;
}

}  // namespace anel::command::doctor
