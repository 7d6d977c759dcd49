# Tests of what all commands share, and of those that do not work on the store.
anel_test(unit TIER full SANITIZED ASAN TSAN COMMAND unit_programs -- tests/programs/anel/)
anel_test(first_use SANITIZED)
anel_test(saved_files SANITIZED)
anel_test(terminal SANITIZED)
anel_test(setup)
anel_test(privilege TIER full PACKAGES iproute2)  # it starts two thousand programs
anel_test(state_locks TIER full PACKAGES strace)
anel_test(up TIER full SANITIZED)
anel_test(default_folder TIER full)
anel_test(doctor SANITIZED)
anel_test(no_proc TIER full)  # a sanitizer needs /proc
