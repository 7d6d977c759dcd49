# What both overlays share. Apply ../single or ../replicated; docs/guides/kubernetes.md is the guide.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [nodes.yaml]
configMapGenerator:
  - name: anel
    literals:
      # These two seed each new volume. On a volume that has a ledger, anel settings changes the second.
      - ANEL_FORMAT=jsonl
      - ANEL_COMPRESS=zstd
      - ANEL_MODE=fast  # skips the election of each writer, for higher throughput
      - ANEL_FEED_PORT=7001
      - ANEL_HTTP_PORT=8080
      - ANEL_HTTP_BIND=*
