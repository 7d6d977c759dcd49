# Tests of worker threads and memory limits.
anel_test(unit TIER full SANITIZED ASAN TSAN COMMAND unit_common -- tests/common/os/)
