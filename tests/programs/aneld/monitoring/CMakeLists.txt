# Tests of the metrics and the health warnings.
anel_test(unit TIER full SANITIZED ASAN TSAN COMMAND unit_programs -- tests/programs/aneld/monitoring/)
anel_test(observe TIER full PACKAGES prometheus)
