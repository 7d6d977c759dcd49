// A simulated reader that tails a folder with the real FolderReader, and keeps its cursor when it is killed. It must
// receive each message once and in order, or get an error. At the end of the ledger, it sleeps until a node wakes it.
#pragma once

#include "tests/simulation/cluster.hpp"

namespace anel {
class FolderReader;
}

namespace anel::simulation {

class Reader {
public:
    Reader(Cluster& cluster, std::size_t number);

    /// At any machine, and again whenever its process has ended.
    void start();
    void restart();
    /// Whether it has read all that the ledger has.
    [[nodiscard]] bool done() const;
    [[nodiscard]] std::string describe() const;

private:
    /// The ledger when a reader began to read. The reader may be frozen for long before it is answered.
    struct Before {
        bool was_empty;
        bool was_recovered;
    };
    enum class Outcome { messages, nothing, error };

    void follow(Station& station);
    /// A named reader stores no cursor of its own.
    void take_cursor(FolderReader& folder);
    /// Asks as CommitCursor does, and ends the process if the disk fails.
    /// @return the committed cursor; none: there is no name
    std::optional<Cursor> commit_cursor(FolderReader& folder, std::optional<Cursor> done);
    [[nodiscard]] Outcome read_some(Station& station, FolderReader& folder);
    void told(const ReadError& error, Before before, bool is_disturbed);

    Cluster& cluster_;
    World& world_;
    std::string name_;
    bool is_named_;  ///< then retention must remove nothing that it has not read
    Cursor cursor_;
    Sequence handled_;  ///< the furthest that any of its lives has come
    Program* program_ = nullptr;
};

}  // namespace anel::simulation
