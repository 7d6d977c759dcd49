# Tests that run under Debian's kernels in QEMU.
anel_test(power TIER full PACKAGES guest)
anel_test(power_campaign TIER release PACKAGES guest)
anel_test(io_errors TIER release PACKAGES guest)
anel_test(shares TIER release PACKAGES guest)
anel_test(power_nats TIER release PACKAGES guest)
# The NATS server in the emulated guest must answer in time for an election, which it cannot do beside other emulators.
if(TEST ring.ledger.kernels.power_nats)  # not in sanitizer builds
  set_tests_properties(ring.ledger.kernels.power_nats PROPERTIES RUN_SERIAL ON)
endif()
