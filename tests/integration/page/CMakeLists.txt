# What Prometheus and Grafana are given, the page behind a proxy with TLS, and the page itself in a headless Chromium.
anel_test(observe TIER full PACKAGES prometheus)
anel_test(proxy TIER full PACKAGES caddy)
anel_test(browser TIER full PACKAGES page)
anel_test(token TIER full PACKAGES page)
anel_test(diagram TIER full PACKAGES page)
anel_test(search TIER full PACKAGES page)
