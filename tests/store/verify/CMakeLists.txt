# Tests of the checks of a ledger.
anel_test(unit SANITIZED ASAN TSAN COMMAND ${in_memory} $<TARGET_FILE:unit_store> -- tests/store/verify/)
