# Tests that run under Debian's kernels in QEMU.
anel_test(power TIER full PACKAGES guest)
anel_test(power_campaign TIER release PACKAGES guest)
anel_test(io_errors TIER release PACKAGES guest)
anel_test(shares TIER release PACKAGES guest)
anel_test(power_nats TIER release PACKAGES guest)
