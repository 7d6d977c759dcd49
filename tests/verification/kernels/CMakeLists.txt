# Debian's own kernels in QEMU.
anel_test(power TIER full)
anel_test(power_campaign TIER release)
anel_test(io_errors TIER release)
anel_test(shares TIER release)
anel_test(power_nats TIER release)
anel_test(arm64 TIER release COMPILES)
