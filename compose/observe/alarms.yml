# docs/reference/alerts.md says what to do about each alarm. With several rings, give each target a label `ring`.
groups:
  - name: anel
    rules:
      - alert: AnelRefusesClients
        expr: anel_taking_pushes == 0
        for: 10s
        annotations: {summary: "{{ $labels.instance }} does not take messages"}
      - alert: AnelNodeGone
        expr: anel_members < anel_nodes_expected
        for: 1m
        annotations: {summary: "the ring of {{ $labels.instance }} lacks a node"}
      - alert: AnelCopyMissing
        expr: anel_log_copies < anel_log_copies_wanted
        for: 1m
        annotations: {summary: "{{ $labels.instance }} does not see all copies of the log up to date"}
      - alert: AnelWarning
        expr: anel_warnings > 0
        for: 1m
        annotations: {summary: "{{ $labels.instance }} has a warning, which anel status shows"}
      - alert: AnelAcksSlow
        expr: anel_slow_acks == 1
        annotations: {summary: "acks at {{ $labels.instance }} are slow, and anel status shows why"}
      - alert: AnelSessionsFilling
        expr: anel_sessions_resumable >= 0.8 * anel_sessions_limit
        annotations: {summary: "the session table of {{ $labels.instance }} is filling up, and new clients may be refused"}
      - alert: AnelNotAnswering
        expr: up{job=~"anel|anel-gateway"} == 0
        for: 1m
        annotations: {summary: "{{ $labels.instance }} does not answer"}
      - alert: AnelNotDurable
        # No node knows that the last round of the previous scrape is durable. This works at any scrape interval.
        expr: max by (job, ring) (anel_round - clamp_min(idelta(anel_round[5m]), 0)) > max by (job, ring) (anel_durable_round)
        for: 15s
        annotations: {summary: "rounds are decided and do not become durable"}
      - alert: AnelDiskFilling
        # At the pace of the last hour it is full within four, and less than a third is free.
        expr: predict_linear(anel_disk_available_bytes[1h], 4 * 3600) < 0 and anel_disk_available_bytes < anel_disk_size_bytes / 3
        for: 1m
        annotations: {summary: "the disk of {{ $labels.instance }} will be full within four hours"}
      - alert: AnelClockWrong
        expr: abs(anel_time_seconds - timestamp(anel_time_seconds)) > 300
        for: 1m
        annotations: {summary: "the clocks of {{ $labels.instance }} and Prometheus differ by more than five minutes"}
      - alert: AnelDiskFull
        expr: increase(anel_rounds_disk_full_total[5m]) > 0
        annotations: {summary: "{{ $labels.instance }} finds no space on the volume"}
      - alert: AnelViewsChange
        expr: increase(anel_views_unplanned_total[10m]) > 3
        annotations: {summary: "{{ $labels.instance }} entered more than three unplanned views in ten minutes"}
      - alert: AnelRejects
        expr: increase(anel_rejects_total[5m]) > 0
        annotations: {summary: "{{ $labels.instance }} refuses messages of clients"}
      - alert: AnelReaderBehind
        # It has not handled a message that was there an hour ago.
        expr: anel_reader_sequence < ignoring(reader) group_left anel_sequence offset 1h
        annotations: {summary: "a named reader of {{ $labels.instance }} is more than an hour behind"}
      - alert: AnelBackupTooOld
        # On several machines, the backup of any one folder will do.
        expr: min by (job, ring) (anel_backup_age_seconds) > 3600
        annotations: {summary: "the last successful backup is more than an hour old"}
      - alert: AnelBackupFails
        expr: anel_backups_failed > 0
        annotations: {summary: "the last update or audit of a backup of {{ $labels.instance }} has failed; anel status says why"}
      - alert: AnelBackupFillsDisk
        expr: anel_backup_blocks_retention == 1
        for: 15m
        annotations: {summary: "{{ $labels.instance }} is over its retention limit, because a backup is behind"}
      - alert: AnelUploadTooOld
        expr: min by (job, ring) (anel_upload_age_seconds) > 3600
        annotations: {summary: "the last successful off-site upload is more than an hour old"}
      - alert: AnelGatewayRefuses
        # Not increase(), which misses the first refusal of each sender. 422 is an idempotency conflict.
        expr: anel_gateway_refused_requests_total{code!="422"} unless anel_gateway_refused_requests_total == anel_gateway_refused_requests_total offset 10m
        annotations: {summary: "the gateway {{ $labels.instance }} refused a request, and its sender may have dropped the events"}
      - alert: AnelGatewayHandshakesFail
        expr: increase(anel_gateway_failed_handshakes_total[5m]) > 3
        annotations: {summary: "TLS handshakes with the gateway {{ $labels.instance }} are failing"}
      - alert: AnelGatewayHolds
        expr: anel_gateway_held_seconds > 30
        annotations: {summary: "the gateway {{ $labels.instance }} has held a request for more than 30 seconds"}
