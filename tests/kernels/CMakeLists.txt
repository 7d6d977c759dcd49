# Debian's own kernels in QEMU.
anel_test(arm64 TIER release COMPILES)
