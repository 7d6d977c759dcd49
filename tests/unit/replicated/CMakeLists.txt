# The ledger over a replicated log in memory, with copies on real files.
add_executable(unit_replicated log_ledger_test.cpp nats_text_test.cpp start_test.cpp ../ledger/world/world.cpp)
target_link_libraries(unit_replicated PRIVATE ring_replicated ring_inspect fail_points Boost::unit_test_framework)
target_compile_definitions(unit_replicated PRIVATE BOOST_TEST_DYN_LINK)
add_test(NAME unit_replicated COMMAND unit_replicated --color_output=no)
set_tests_properties(unit_replicated PROPERTIES LABELS unit TIMEOUT 300)
