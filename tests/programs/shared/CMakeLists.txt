# Tests of a node's settings.
anel_test(unit TIER full SANITIZED ASAN TSAN COMMAND unit_programs -- tests/programs/shared/)
anel_test(configuration SANITIZED)
