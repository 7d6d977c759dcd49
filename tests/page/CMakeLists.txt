# What Prometheus and Grafana are given; needs promtool.
add_test(NAME page.observe
         COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/observe_test.py $<TARGET_FILE_DIR:aneld>)
set_tests_properties(page.observe PROPERTIES LABELS page TIMEOUT 120)

# The page behind a proxy with TLS; needs caddy, which `./dev test` unpacks.
add_test(NAME page.proxy
         COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/proxy_test.py $<TARGET_FILE_DIR:aneld>)
set_tests_properties(page.proxy PROPERTIES LABELS page TIMEOUT 120)

# The page itself in a headless Chromium. `./dev test` installs one; without it the test is skipped and says why.
add_test(NAME page.browser
         COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/browser_test.py $<TARGET_FILE_DIR:aneld> -v)
set_tests_properties(page.browser PROPERTIES LABELS page TIMEOUT 400 SKIP_RETURN_CODE 77)
