// Watches the bytes of one data folder, and tells the judge what was decided there and what would survive a power cut.
#pragma once

#include <deque>

#include "tests/simulation/judge/judge.hpp"
#include "tests/simulation/system/kernel.hpp"

namespace anel::simulation {

class FolderWatch {
public:
    /// @param is_copy  a log decides, and this folder only has to agree with it
    FolderWatch(World& world, Disk& disk, Judge& judge, Machine& machine, bool is_copy);

    /// The files have changed while no process ran.
    void read_again(Judge::Cause cause);
    /// Pages that were never written have left the cache. A replica that finds its newest segment empty then writes those
    /// rounds into it again, from the log.
    void lost_pages() { may_be_written_again_ = is_copy_ ? segment_ : nullptr; }
    /// All is quiet: the files have the text of all rounds, except those that somebody has removed.
    void check_end() const;

    /// Whether a node has decided a round here since the folder was made or put back; or since the last power cut, too.
    [[nodiscard]] bool is_in_use() const { return is_in_use_; }
    [[nodiscard]] bool is_recovered() const { return is_recovered_; }
    /// The number of output.txt, as the newest segment says.
    [[nodiscard]] std::uint64_t newest_file() const;
    /// The numbers of the rotated files that are there.
    [[nodiscard]] std::set<std::uint64_t> rotated_files() const;

private:
    struct Unsynced {
        Round round;
        SharedFile segment;
        SharedFile journal;  ///< the folder of the segment; after a restore its path leads elsewhere, or nowhere
        std::string name;
        std::size_t begin = 0;
        std::uint64_t life = 0;
    };
    void saw(const Program& program, const FileCall& call, const SharedFile& file);
    void decided(const Program& program, const SharedFile& segment, std::uint64_t slot);
    /// Gives the judge the complete records of `segment_` that it does not have yet, up to slot `last`.
    void take_records(const std::string& process, std::uint64_t last);
    /// A short write splits a record, and the cache may lose one part before the next is written. The holder cannot tell
    /// that from the loss of a complete record, so the judge gets the record as it was written.
    void take_part(const std::string& process, std::size_t offset);
    /// @return whether `bytes` begin with a complete record, which is then the next one of `segment_`
    bool take_record(const std::string& process, std::string_view bytes);
    /// A new segment has its name, which settles how many rounds the one before has.
    void named(const Program& program, const SharedFile& segment);
    void pruned(std::uint64_t number);
    void find_durable();
    void note_text_end();
    void count_names(const FileCall& call, const SharedFile& folder);
    [[nodiscard]] SharedFile find(const std::string& path) const { return disk_.find(data_ + "/" + path); }
    [[nodiscard]] SharedFile newest_segment() const;

    World& world_;
    Disk& disk_;
    Judge& judge_;
    Machine& machine_;
    std::string data_;
    bool is_copy_;
    bool is_in_use_ = false;
    bool is_recovered_ = false;
    std::uint64_t tip_hash_ = 0;
    SharedFile segment_;  ///< the newest
    SharedFile may_be_written_again_;
    std::uint64_t slots_ = 0;
    Round last_round_;
    std::size_t records_end_ = 0;
    std::string parts_;  ///< what was written after `records_end_`
    std::deque<Unsynced> unsynced_;
    std::map<std::uint64_t, std::uint64_t> bases_;  ///< where files begin in the output, by their identities
    std::uint64_t seen_end_ = 0;                    ///< lost rounds have left text up to this byte
};

}  // namespace anel::simulation
