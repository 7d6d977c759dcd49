# The readers of a ring whose clients need keys. Make the keys as ../docker-compose.secure.yml says, then:
#
#   docker compose -f compose/docker-compose.yml -f compose/docker-compose.secure.yml \
#       -f compose/share/readers.yml -f compose/share/readers.secure.yml up --build
#
# Only `feed_reader` speaks to the nodes. Its key may read, and not push.

services:
  feed_reader: {environment: {ANEL_KEY: /run/secrets/feed_reader}, secrets: [feed_reader]}

secrets:
  feed_reader: {file: "${ANEL_KEYS:-../keys}/feed_reader.key_secret"}
