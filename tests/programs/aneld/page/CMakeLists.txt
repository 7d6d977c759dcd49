# Tests of the status page: its server, behind a proxy with TLS, and in a headless Chromium.
anel_test(unit TIER full SANITIZED ASAN TSAN COMMAND unit_programs -- tests/programs/aneld/page/)
anel_test(proxy TIER full PACKAGES caddy)
anel_test(browser TIER full PACKAGES page)
anel_test(token TIER full PACKAGES page)
anel_test(diagram TIER full PACKAGES page)
anel_test(search TIER full PACKAGES page)
anel_test(http SANITIZED)
