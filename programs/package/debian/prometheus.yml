# Monitors the nodes of this machine. Merge these entries into the same sections of /etc/prometheus/prometheus.yml.
rule_files:
  - /usr/share/anel/alarms.yml
scrape_configs:
  - job_name: anel
    scrape_interval: 5s
    static_configs:
      - targets: ["127.0.0.1:5080", "127.0.0.1:5081", "127.0.0.1:5082"]
        labels: {ring: main}
