# Tests of the feed.
anel_test(unit TIER full SANITIZED ASAN TSAN COMMAND unit_programs -- tests/programs/aneld/feed/)
anel_test(feed SANITIZED)
