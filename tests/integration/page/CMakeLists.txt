# What Prometheus and Grafana are given, the page behind a proxy with TLS, and the page itself in a headless Chromium.
foreach(name observe proxy browser)
  anel_test(${name} TIER full)
endforeach()
