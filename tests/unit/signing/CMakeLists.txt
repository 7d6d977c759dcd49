# Tests Merkle trees, signed notes, proofs, and the signer's recovery from crashes.
add_executable(unit_signing consistency_test.cpp signer_test.cpp text_test.cpp tree_test.cpp)
target_link_libraries(unit_signing PRIVATE store)
anel_test(signing TIER full SANITIZED ASAN TSAN COMMAND ${in_memory} $<TARGET_FILE:unit_signing>)
