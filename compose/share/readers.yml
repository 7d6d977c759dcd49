# Several ways to read the output of the ring in ../docker-compose.yml. Start all of them, or name the services you
# want:
#
#   docker compose -f compose/docker-compose.yml -f compose/share/readers.yml up --build
#
# ANEL_EXPORTS is the folder of the host that gets the rows of `exporter` (../exports).

x-reader: &reader
  image: ${ANEL_DEMO_IMAGE:-localhost/anel-demo:local}
  pull_policy: never
  # Any user that can read the files would do. The nodes' own user always can, whatever their umask.
  entrypoint: [as-owner, /demo/owner]
  user: "0:0"
  cap_add: [SETUID, SETGID, SETPCAP]
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 2g
  pids_limit: 256
  # The health check of the image is for nodes.
  healthcheck:
    disable: true
  volumes:
    - ${ANEL_SHARED_DATA:-../shared_data}:/shared_data:ro,z
    - ring:/ring:ro
    - demo:/demo:ro
  environment: {ANEL_DATA: /ring/shared_data}
  depends_on:
    setup: {condition: service_completed_successfully}

services:
  # The file as it grows. Text after the last line of # may belong to a round that is still being written.
  reader_tail:
    <<: *reader
    command: [tail, -n, "+1", -F, /ring/shared_data/output.txt]
    # As process 1 of a container, tail ignores SIGTERM. Killing it does no harm.
    stop_signal: SIGKILL
    # Start tail only when the file exists, which is so once a node is healthy. A tail that starts earlier does not use
    # inotify: it checks for a new output.txt only after seconds of silence, and can miss whole files.
    depends_on:
      cluster_sync_1:
        condition: service_healthy

  # Prints a line of JSON for each message, for the engine's log driver. When the container is started again, it begins
  # at the start of the output, so no message is missing and some come twice.
  log_sidecar:
    <<: *reader
    command: [anel, watch, --from, start, --json]
    logging:
      driver: json-file
      options: {max-size: 10m, max-file: "5"}

  # Reads durable messages from the nodes, without the volume. When a node is silent it asks the next one.
  feed_reader:
    <<: *reader
    volumes: ["demo:/demo:ro"]
    command: [anel, watch, "cluster_sync_1:7001", "cluster_sync_2:7001", "cluster_sync_3:7001", --from, start]

  # Turns rotated files of the output into files of rows. Each gets its name only when it is complete, so it can be
  # loaded at once. A file of rows that is removed is made again, as long as its file of the output is there.
  exporter:
    <<: *reader
    # The demo's image cannot export. Paths in an overlay are relative to the first file.
    image: ${ANEL_IMAGE:-localhost/anel-exporter:local}
    build: {context: .., dockerfile: compose/Dockerfile, target: "${ANEL_BUILD_TARGET:-runtime}", args: [ANEL_DEBIAN]}
    entrypoint: [as-owner, /exports]
    network_mode: none
    command: [anel, export, /ring/shared_data, /exports, --format, csv, --follow]
    volumes:
      - ${ANEL_SHARED_DATA:-../shared_data}:/shared_data:ro,z
      - ring:/ring:ro
      - ${ANEL_EXPORTS:-../exports}:/exports:z
    depends_on:
      exports_owner:
        condition: service_completed_successfully

  # The engine makes a missing folder as root. This gives it to the ring's user, if the desktop allows that.
  exports_owner:
    <<: *reader
    entrypoint: [sh, -c]
    cap_add: [CHOWN]
    network_mode: none
    volumes:
      - ${ANEL_EXPORTS:-../exports}:/exports:z
      - demo:/demo:ro
    command: ["[ ! -O /exports ] || chown $$(stat -c %u:%g /demo/owner) /exports 2>/dev/null || true"]
