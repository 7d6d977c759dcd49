# Tests of client keys.
anel_test(unit SANITIZED ASAN TSAN COMMAND ${in_memory} $<TARGET_FILE:unit_store> -- tests/store/keys/)
anel_test(nats TIER full COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/nats_test.py -v Keys)
anel_test(nats.slow TIER release COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/nats_test.py -v Slow)
anel_test(admission SANITIZED)
anel_test(keys SANITIZED)
anel_test(senders)
anel_test(local_users TIER full SANITIZED)
anel_test(other_machine TIER full PACKAGES iproute2 iptables)
