# Tests of rows, CSV cells and `anel export`.
anel_unit_program(unit_export . USES store sync_hooks nlohmann_json::nlohmann_json)
anel_test(unit TIER full SANITIZED ASAN TSAN COMMAND unit_export)
anel_test(export SANITIZED)
