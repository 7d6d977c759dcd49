# On top of compose/docker-compose.yml for ./dev chaos --compose: small pieces, so that rotations, checkpoints and new
# files of the output happen all the time, and no hop delay.
x-chaos: &chaos
  command: [aneld]  # so that every signal reaches the node
  environment:
    ANEL_MODE: strict
    ANEL_HOP_DELAY_MS: 0
    ANEL_SEGMENT_BYTES: 262144
    ANEL_OUTPUT_BYTES: 131072
    ANEL_OUTPUT_SECONDS_MIN: 0

services:
  cluster_sync_1: *chaos
  cluster_sync_2: *chaos
  cluster_sync_3: *chaos
  cluster_sync_4: *chaos
  cluster_sync_5: *chaos
