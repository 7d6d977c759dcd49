# Tests how `anel send --follow` reads log files, with real files but without a ring.
anel_unit_program(unit_follow . USES anel_commands anel_no_nats)
target_compile_definitions(unit_follow PRIVATE ANEL_DOCS="${PROJECT_SOURCE_DIR}/docs")
# volumes_test.cpp simulates cloned and failing volumes, so that it does not need root.
target_link_options(unit_follow PRIVATE LINKER:--wrap=statx)
anel_test(unit TIER full SANITIZED ASAN COMMAND unit_follow)
