# Tests of signed heads, proofs, excerpts and reports.
anel_unit_program(unit_signing . IN_MEMORY USES store)
anel_test(unit TIER full SANITIZED ASAN TSAN COMMAND ${in_memory} $<TARGET_FILE:unit_signing>)
anel_test(go TIER release COMPILES PACKAGES go)  # Go is a large install
anel_test(nats TIER full)
set(excerpt ${python} ${CMAKE_CURRENT_SOURCE_DIR}/excerpt_test.py --verbose)
anel_test(sign SANITIZED)
anel_test(report SANITIZED)
anel_test(excerpt TIER full SANITIZED COMMAND ${excerpt} Excerpts Classic)
anel_test(excerpt_forgeries TIER full SANITIZED PACKAGES python3-cryptography python3-zstandard COMMAND ${excerpt} Forgeries)
anel_test(tampering TIER full SANITIZED)
