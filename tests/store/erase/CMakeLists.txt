# Tests of `anel erase`.
anel_test(unit SANITIZED ASAN TSAN COMMAND ${in_memory} $<TARGET_FILE:unit_store> -- tests/store/erase/)
anel_test(nats TIER full)
anel_test(erase SANITIZED)
anel_test(interruptions TIER full PACKAGES strace)
anel_test(erased_audit TIER full SANITIZED PACKAGES python3-cryptography python3-zstandard)
anel_test(backups)
anel_test(leftovers)
anel_test(space TIER full)
