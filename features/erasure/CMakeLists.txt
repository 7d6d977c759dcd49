# Optional: `anel erase`. Readers, healing and mirrors also need the list of erased messages, so that is in ../reading.
target_sources(ring_extras PRIVATE erase.cpp journal_hold.cpp other_copies.cpp rewrite.cpp selection.cpp)
target_sources(anel PRIVATE commands/erase.cpp commands/record.cpp)
