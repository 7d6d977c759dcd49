# Collects the metrics of each node. The names are those of compose/docker-compose.yml.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [alarms.yml]

scrape_configs:
  - job_name: anel
    authorization: {credentials_file: /ring/shared_data/.anel/page.token}
    static_configs:
      - targets:
          - cluster_sync_1:8080
          - cluster_sync_2:8080
          - cluster_sync_3:8080
          - cluster_sync_4:8080
          - cluster_sync_5:8080
