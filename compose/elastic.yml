# A ring of as many nodes as you like. Change the number while it runs:
#
#   docker compose -f compose/elastic.yml up -d --build --scale node=3
#   docker compose -f compose/elastic.yml up -d --no-build --scale node=9
#
# Other containers need a key, which this command creates:
#
#   (umask 077; docker compose -f compose/elastic.yml exec -T node anel key new app --out - > app.key_secret)
#
# Nodes find each other by the volume that they share. Any number from 1 to 64 works. So ANEL_NODES_EXPECTED is not set, and
# no node is ever reported as missing.
services:
  node:
    image: ${ANEL_IMAGE:-localhost/anel:local}
    pull_policy: never
    build: {context: .., dockerfile: compose/Dockerfile, target: "${ANEL_BUILD_TARGET:-runtime}", args: [ANEL_DEBIAN]}
    environment:
      ANEL_MODE: fast  # skips the election of each writer, for higher throughput
      ANEL_FEED_PORT: 7001  # for readers on this network: anel watch node:7001
      # These seed a new ledger, if your environment sets them. Later anel settings changes all but the format
      # (docs/guides/retention.md).
      ANEL_FORMAT:
      ANEL_OUTPUT_BYTES:
      ANEL_OUTPUT_SECONDS:
      ANEL_OUTPUT_SECONDS_MIN:
      ANEL_RETENTION_BYTES:
      ANEL_RETENTION_DAYS:
      ANEL_COMPRESS:
    volumes: ["shared_data:/shared_data"]
    # Each check starts a process through the engine, which costs more CPU time than an idle node does.
    healthcheck: {interval: 10s, retries: 3}
    stop_grace_period: 10s
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    mem_limit: 2g
    pids_limit: 256
volumes:
  shared_data: {}
