# A ring of as many nodes as you like. Change the number while it runs:
#
#   docker compose -f compose/elastic.yml up -d --build --scale node=3
#   docker compose -f compose/elastic.yml up -d --no-build --scale node=9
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
      # Taken from your environment, if they are set there (docs/guides/retention.md).
      ANEL_RETENTION_BYTES:
      ANEL_RETENTION_DAYS:
      ANEL_COMPRESS:
    volumes: ["shared_data:/shared_data"]
    stop_grace_period: 10s
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    mem_limit: 2g
    pids_limit: 256
volumes:
  shared_data: {}
