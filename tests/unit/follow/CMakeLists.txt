# The source of `anel send --follow`, on real files and without a ring.
add_executable(unit_follow archives_test.cpp copies_test.cpp log_names_test.cpp losses_test.cpp
  many_logs_test.cpp model_test.cpp names_test.cpp whole_lines_test.cpp)
find_package(ZLIB REQUIRED)
target_link_libraries(unit_follow PRIVATE anel_streams ZLIB::ZLIB PkgConfig::zstd)
anel_test(follow TIER full SANITIZED ASAN COMMAND unit_follow)
