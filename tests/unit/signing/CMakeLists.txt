# Trees, signed notes and proofs, and a signer that is killed at each call.
add_executable(unit_signing main.cpp consistency_test.cpp signer_test.cpp text_test.cpp tree_test.cpp)
target_link_libraries(unit_signing PRIVATE ring_signing Boost::unit_test_framework)
anel_test(signing SANITIZED ASAN TSAN COMMAND unit_signing)
