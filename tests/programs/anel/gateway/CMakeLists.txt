# Tests of `anel gateway`.
anel_test(unit TIER full SANITIZED ASAN TSAN COMMAND unit_programs -- tests/programs/anel/gateway/)
anel_test(gateway LONG SANITIZED ASAN)
anel_test(gateway_keys SANITIZED NEEDS failing_aneld)
anel_test(gateway_flood TIER full)  # a sanitizer multiplies the memory
anel_test(gateway_killed TIER full PACKAGES golang-go)
