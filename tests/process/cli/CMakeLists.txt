# Tests of what all commands share, and the demo.
anel_test(first_use SANITIZED)
anel_test(saved_files SANITIZED)
anel_test(terminal SANITIZED)
anel_test(privilege TIER full PACKAGES iproute2)  # it starts two thousand programs
anel_test(state_locks TIER full PACKAGES strace)
anel_test(up TIER full SANITIZED)
