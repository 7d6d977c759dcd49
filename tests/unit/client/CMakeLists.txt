# Tests the client library and the commands' own logic, without a ring.
add_executable(unit_client redirect_test.cpp sequence_lines_test.cpp session_test.cpp session_traces_test.cpp
               session_property_test.cpp batch_test.cpp options_test.cpp ${unit}/reading/rows_test.cpp
               ${unit}/reading/csv_cell_test.cpp ${unit}/monitoring/status_test.cpp
               ${unit}/reading/typed_values_test.cpp body_parts_test.cpp
               ${unit}/reading/export_test.cpp lookup_test.cpp reader_traces_test.cpp resume_test.cpp client_thread_test.cpp dialer_test.cpp sync_hooks.cpp)
target_compile_definitions(unit_client PRIVATE TRACES="${PROJECT_SOURCE_DIR}/tests/traces")
target_link_libraries(unit_client PRIVATE anel_commands anel_no_nats ${CMAKE_DL_LIBS})
anel_test(client TIER full SANITIZED ASAN TSAN COMMAND unit_client -- tests/unit/client/)
anel_test(reading.commands TIER full SANITIZED ASAN TSAN COMMAND unit_client -- tests/unit/reading/)
anel_test(monitoring.commands TIER full SANITIZED ASAN TSAN COMMAND unit_client -- tests/unit/monitoring/)
