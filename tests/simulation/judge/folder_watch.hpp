// Observes the writes to one data folder, and tells the judge which rounds are decided and which would survive a power
// cut.
#pragma once

#include <deque>

#include "tests/simulation/judge/judge.hpp"
#include "tests/simulation/system/kernel.hpp"

namespace anel::simulation {

class FolderWatch {
public:
    /// What another program appends to output.txt. No round has this byte.
    static constexpr char foreign_byte = 1;

    /// @param is_replica  true if a replicated log decides the rounds, and this folder only has to match it
    FolderWatch(World& world, Disk& disk, Judge& judge, Machine& machine, bool is_replica);

    /// Rereads the folder after its files have changed while no process was running.
    void reread(Judge::Cause cause);
    /// Notes that the page cache has dropped unwritten pages. If a replica then finds its newest segment empty, it
    /// rewrites those rounds from the replicated log.
    void lost_pages() { may_be_written_again_ = is_replica_ ? segment_ : nullptr; }
    /// Checks at the end of a run that the output contains the text of every round, except in files that were deleted.
    void check_end() const;

    /// Returns whether a round has been decided in this folder since it was created or restored. is_recovered() also
    /// requires a decided round since the last power cut.
    [[nodiscard]] bool is_in_use() const { return is_in_use_; }
    [[nodiscard]] bool is_recovered() const { return is_recovered_; }
    /// Returns the file number of output.txt, according to the newest segment.
    [[nodiscard]] std::uint64_t newest_file() const;
    /// Returns the numbers of the rotated files that exist.
    [[nodiscard]] std::set<std::uint64_t> rotated_files() const;

private:
    struct Unsynced {
        Round round;
        SharedFile segment;
        SharedFile journal;  ///< the segment's folder; a path would be invalid after a restore
        std::string name;
        std::size_t begin = 0;
        std::uint64_t life = 0;
    };
    void on_file_call(const Program& program, const FileCall& call, const SharedFile& file);
    void decided(const Program& program, const SharedFile& segment, std::uint64_t slot);
    /// Passes any new complete records in `segment_` to the judge, up to slot `last`.
    void take_records(const std::string& process, std::uint64_t last);
    /// Handles a record that is written in several parts. The page cache may lose one part before the next is written,
    /// which the holder cannot tell from losing the whole record. The judge therefore gets the record as it was
    /// written.
    void take_part(const std::string& process, std::size_t offset);
    /// If `bytes` start with a complete record, takes it as the next record of `segment_` and returns true.
    bool take_record(const std::string& process, std::string_view bytes);
    /// Called when a new segment is added to the journal. From then on, the previous segment cannot gain rounds.
    void segment_linked(const Program& program, const SharedFile& segment);
    void pruned(std::uint64_t number);
    void find_durable();
    void note_text_end();
    void count_events(const FileCall& call, const SharedFile& folder);
    [[nodiscard]] SharedFile find(const std::string& path) const { return disk_.find(data_ + "/" + path); }
    [[nodiscard]] SharedFile newest_segment() const;

    World& world_;
    Disk& disk_;
    Judge& judge_;
    Machine& machine_;
    std::string data_;
    bool is_replica_;
    bool is_in_use_ = false;
    bool is_recovered_ = false;
    std::uint64_t tip_hash_ = 0;
    SharedFile segment_;  ///< the newest segment
    SharedFile may_be_written_again_;
    std::uint64_t slots_ = 0;
    Round last_round_;
    std::size_t records_end_ = 0;
    std::string parts_;  ///< the bytes written after `records_end_`
    std::deque<Unsynced> unsynced_;
    std::map<std::uint64_t, std::uint64_t> bases_;  ///< maps each file's identity to its start offset in the output
    std::uint64_t seen_end_ = 0;                    ///< the end of the text that lost rounds left in the output
};

}  // namespace anel::simulation
