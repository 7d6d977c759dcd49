# The readers of a ring whose clients need keys. Make the keys as ../docker-compose.secure.yml says, then:
#
#   docker compose -f compose/docker-compose.yml -f compose/docker-compose.secure.yml \
#       -f compose/share/readers.yml -f compose/share/readers.secure.yml up --build
#
# Only `feed_reader` speaks to the nodes. Its key may read, and not push.
#
# ANEL_HOST_KEY_FEED_PORT: where readers on the host that have a key reach the first node's feed, on 127.0.0.1 (8000;
# 0: any free port).

services:
  cluster_sync_1:
    ports: ["127.0.0.1:${ANEL_HOST_KEY_FEED_PORT:-8000}:8000"]

  feed_reader: {environment: {ANEL_KEY: /run/secrets/feed_reader}, secrets: [feed_reader]}

secrets:
  feed_reader: {file: "${ANEL_KEYS:-../keys}/feed_reader.key_secret"}
