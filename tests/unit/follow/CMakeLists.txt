# Tests how `anel send --follow` reads log files, with real files but without a ring.
add_executable(unit_follow archives_test.cpp copies_test.cpp log_names_test.cpp losses_test.cpp
  many_logs_test.cpp model_test.cpp file_selection_test.cpp long_lines_test.cpp verdict_test.cpp volumes_test.cpp whole_lines_test.cpp)
target_link_libraries(unit_follow PRIVATE anel_commands anel_no_nats ZLIB::ZLIB PkgConfig::zstd)
target_compile_definitions(unit_follow PRIVATE ANEL_DOCS="${PROJECT_SOURCE_DIR}/docs")
# volumes_test.cpp simulates cloned and failing volumes, so that it does not need root.
target_link_options(unit_follow PRIVATE LINKER:--wrap=statx)
anel_test(follow TIER full SANITIZED ASAN COMMAND unit_follow)
