# A ring of five nodes and five clients; output.txt appears in ../shared_data.
#
#   docker compose up --build        in the root of the repository; docker-compose 1.29 works as well
#
# Settings, from the environment: ANEL_UID and ANEL_GID (owner of the files, 1000), ANEL_SHARED_DATA (the folder),
# ANEL_BUILD_TARGET (runtime: build in the image; prebuilt: take build/release/bin),
# ANEL_BUILD_PROGRAMS (demo: only aneld and anel; all: also the optional programs, for commands such as `anel backup`),
# ANEL_DEMO_IMAGE and ANEL_IMAGE (the names of the demo's image, and of the complete one that the gateway needs),
# ANEL_DEBIAN (the image's release of Debian; with prebuilt it must be the one on which the programs were built),
# ANEL_HOST_PORT_1..5 (where the host reaches the nodes on 127.0.0.1: 5001 to 5005; 0: any free port),
# ANEL_HOST_HTTP_PORT and ANEL_HOST_HTTP_PORT_2 (the status pages of the first two nodes: 8080, and the next port),
# ANEL_HOST_FEED_PORT and ANEL_HOST_FEED_PORT_2..5 (the feeds, 7001 to 7005), ANEL_HOST_PULL_PORT (for PUSH sockets, 5555),
# ANEL_DEMO_HOP_MS (70, at most 2000) and ANEL_DEMO_INTERVAL_MS (between a client's messages, 1000; allow 15 hops),
# and for a new ledger ANEL_FORMAT (classic, or jsonl with sequence, time and sender; it cannot be changed later),
# ANEL_OUTPUT_BYTES and ANEL_OUTPUT_SECONDS (when output.txt is rotated; by default never),
# ANEL_OUTPUT_SECONDS_MIN (the least age at which ANEL_OUTPUT_BYTES rotates a file, 10),
# ANEL_RETENTION_BYTES and ANEL_RETENTION_DAYS (how much of the output is retained; by default all),
# ANEL_COMPRESS (zstd: archives).
#
# docs/guides/CONTAINERS.md is the guide.
#
# With `--profile gateway` the ring takes messages over HTTP (ANEL_HOST_GATEWAY_PORT, 8090; docs/guides/HTTP.md).
# With `--profile observe` Prometheus (ANEL_HOST_PROMETHEUS_PORT, 9090) and Grafana (ANEL_HOST_GRAFANA_PORT, 3000) run
# beside the ring, with what compose/observe/ has for them.

# Only the service `setup` builds this image, and all others depend on that one. If several services build one name at
# once, they fail with today's image store. It lacks the optional programs, so it must not replace localhost/anel:local.
x-image: &image
  image: ${ANEL_DEMO_IMAGE:-localhost/anel-demo:local}
  # Anybody can publish an image in a public registry. docker-compose 1.29 ignores this line, so the name is in none.
  pull_policy: never

# The data folder is /ring/shared_data in every container. That is a link, which `setup` makes: to the host's folder, or
# to one on the volume.
x-volumes: &volumes
  - ${ANEL_SHARED_DATA:-../shared_data}:/shared_data:z
  - ring:/ring

# What a container of ours may do: write to its volumes, and no more. A node keeps itself below ANEL_MEMORY_BYTES,
# by default 2 GiB, whatever its clients do. Change that and mem_limit together.
x-confined: &confined
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 2g
  pids_limit: 256

x-node: &node
  <<: [*image, *confined]
  user: "${ANEL_UID:-1000}:${ANEL_GID:-1000}"
  volumes: *volumes
  depends_on:
    setup: {condition: service_completed_successfully}
    # So the mirror is stopped after the nodes, and has their last messages.
    mirror: {condition: service_started}
  # The shell only adds a line if the node exits because of its data folder.
  command:
    - sh
    - -c
    - |
      trap 'kill $$!; wait $$!; exit $$?' TERM INT
      aneld & wait $$!
      code=$$?
      [ $$code != 12 ] || echo "If output.txt was changed, run 'docker compose stop' and 'docker compose up': the demo repairs it, or says why not"
      exit $$code
  # A node that is told to stop writes what it has accepted and leaves the ring, usually within a second or two.
  stop_grace_period: 10s

x-node-environment: &node_environment
  ANEL_NODES_EXPECTED: 5
  ANEL_DATA: /ring/shared_data
  # A token with messages waits this long at each hop, so you can watch the vote, and each round has a line of each client.
  # In production, replace this with ANEL_MODE: fast.
  ANEL_HOP_DELAY_MS: ${ANEL_DEMO_HOP_MS:-70}
  ANEL_LOG:  # debug shows each hop
  # These seed a new ledger, if your environment sets them. Later anel settings changes them (docs/guides/RETENTION.md).
  ANEL_FORMAT:
  ANEL_OUTPUT_BYTES:
  ANEL_OUTPUT_SECONDS:
  ANEL_OUTPUT_SECONDS_MIN:
  ANEL_RETENTION_BYTES:
  ANEL_RETENTION_DAYS:
  ANEL_COMPRESS:
  # Status page and metrics, for requests with the token: `anel status --page` in a node prints a link.
  ANEL_HTTP_PORT: 8080
  ANEL_HTTP_BIND: "*"
  # Durable messages for readers that do not have the volume: anel watch cluster_sync_1:7000 ...
  ANEL_FEED_PORT: 7000

x-client: &client
  <<: [*image, *confined]
  user: "${ANEL_UID:-1000}:${ANEL_GID:-1000}"
  # The health check of the image is for nodes.
  healthcheck:
    disable: true
  # One healthy node is enough. Compose prints a line for each such condition that fails, after the node's own reason.
  depends_on:
    cluster_sync_1: {condition: service_healthy}
    cluster_sync_2: {condition: service_started}
    cluster_sync_3: {condition: service_started}
    cluster_sync_4: {condition: service_started}
    cluster_sync_5: {condition: service_started}
  stop_grace_period: 10s

# The demo clients share a scratch file, in which they agree on when message 0 is due.
x-demo-client: &demo_client
  <<: *client
  entrypoint: [anel, demo, --together, "/var/tmp/start-${ANEL_UID:-1000}", --interval-ms, "${ANEL_DEMO_INTERVAL_MS:-1000}"]
  volumes: ["demo:/var/tmp"]

services:
  # Builds the image, and chooses where the ledger lies. A ledger that is in the host's folder stays there. It is root,
  # because the engine makes missing folders as root.
  setup:
    <<: [*image, *confined]
    build:
      context: ..
      dockerfile: compose/Dockerfile
      target: ${ANEL_BUILD_TARGET:-runtime}
      args:
        UID: ${ANEL_UID:-1000}
        GID: ${ANEL_GID:-1000}
        PROGRAMS: ${ANEL_BUILD_PROGRAMS:-demo}
        ANEL_DEBIAN:
    user: "0:0"
    cap_add: [CHOWN, DAC_OVERRIDE, SETUID, SETGID]
    network_mode: none
    healthcheck:
      disable: true
    volumes: *volumes
    command:
      - sh
      - -euc
      - |
        give() { chown ${ANEL_UID:-1000}:${ANEL_GID:-1000} "$$1"; }
        take_from_root() { find "$$1" -user 0 -exec chown -h ${ANEL_UID:-1000}:${ANEL_GID:-1000} {} + || true; }
        can_hold_ledger() { anel doctor --file-system /shared_data && give /shared_data; } >/dev/null 2>&1
        if [ "$$(stat -c %u /shared_data/.anel 2>/dev/null)" = 0 ]; then  # root has run ./dev up here
          take_from_root /shared_data
        fi
        if [ -n "$$(ls -A /shared_data/.anel 2>/dev/null)" ] || can_hold_ledger; then
          ln -sfn /shared_data /ring/shared_data
        else
          mkdir -p /ring/ledger
          give /ring/ledger
          ln -sfn ledger /ring/shared_data
          echo "shared_data cannot hold a ledger here, so that lies on this project's volume 'ring', which 'down -v' removes; shared_data gets a live copy of output.txt"
        fi
        # Undo accidents with output.txt. If that is refused, the nodes decide whether they can start.
        take_from_root /ring/shared_data/output.txt 2>/dev/null
        run="docker compose stop && docker compose run --rm --no-deps cluster_sync_1"
        if ! repaired=$$(anel repair --auto "$$(readlink -f /ring/shared_data)"); then
          echo "To run such a command: $$run anel ..." >&2
        elif [ -n "$$repaired" ]; then
          echo "$$repaired"
          echo "Only the ring may change output.txt. To start over: $$run anel reset --yes"
        fi

  # Copies the output to the host's folder if the ledger is not there, and otherwise only waits.
  mirror:
    <<: [*image, *confined]
    entrypoint: [as-owner, /shared_data]
    user: "0:0"
    cap_add: [SETUID, SETGID, SETPCAP]
    network_mode: none
    healthcheck:
      disable: true
    restart: on-failure:3
    volumes:
      - ${ANEL_SHARED_DATA:-../shared_data}:/shared_data:z
      - ring:/ring:ro
    depends_on:
      setup: {condition: service_completed_successfully}
    command:
      - sh
      - -euc
      - |
        [ /ring/shared_data -ef /shared_data ] || exec anel mirror /ring/shared_data /shared_data
        trap 'exit 0' TERM INT
        sleep infinity & wait

  # The ports on the host begin with 5001 and 7001, because macOS uses 5000 and 7000.
  cluster_sync_1:
    <<: *node
    environment: {<<: *node_environment, ID: 0, PORT: 5001, CLUSTER_PORT: 5100, ANEL_ADVERTISE: cluster_sync_1}
    ports:
      - "127.0.0.1:${ANEL_HOST_PORT_1:-5001}:5001"
      - "127.0.0.1:${ANEL_HOST_HTTP_PORT:-8080}:8080"
      - "127.0.0.1:${ANEL_HOST_FEED_PORT:-7001}:7000"
  cluster_sync_2:
    <<: *node
    environment: {<<: *node_environment, ID: 1, PORT: 5002, CLUSTER_PORT: 5101, ANEL_ADVERTISE: cluster_sync_2}
    ports:
      - "127.0.0.1:${ANEL_HOST_PORT_2:-5002}:5002"
      # The status page goes on here when the first node is killed.
      - "127.0.0.1:${ANEL_HOST_HTTP_PORT_2:-8081}:8080"
      - "127.0.0.1:${ANEL_HOST_FEED_PORT_2:-7002}:7000"
  cluster_sync_3:
    <<: *node
    environment: {<<: *node_environment, ID: 2, PORT: 5003, CLUSTER_PORT: 5102, ANEL_ADVERTISE: cluster_sync_3}
    ports: ["127.0.0.1:${ANEL_HOST_PORT_3:-5003}:5003", "127.0.0.1:${ANEL_HOST_FEED_PORT_3:-7003}:7000"]
  cluster_sync_4:
    <<: *node
    environment: {<<: *node_environment, ID: 3, PORT: 5004, CLUSTER_PORT: 5103, ANEL_ADVERTISE: cluster_sync_4}
    ports: ["127.0.0.1:${ANEL_HOST_PORT_4:-5004}:5004", "127.0.0.1:${ANEL_HOST_FEED_PORT_4:-7004}:7000"]
  cluster_sync_5:
    <<: *node
    environment: {<<: *node_environment, ID: 4, PORT: 5005, CLUSTER_PORT: 5104, ANEL_ADVERTISE: cluster_sync_5}
    ports: ["127.0.0.1:${ANEL_HOST_PORT_5:-5005}:5005", "127.0.0.1:${ANEL_HOST_FEED_PORT_5:-7005}:7000"]

  # Each client uses its own node first, and another one if that does not answer.
  client_1:
    <<: *demo_client
    command: [--client, "0", --nodes, "cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003,cluster_sync_4:5004,cluster_sync_5:5005"]
  client_2:
    <<: *demo_client
    command: [--client, "1", --nodes, "cluster_sync_2:5002,cluster_sync_3:5003,cluster_sync_4:5004,cluster_sync_5:5005,cluster_sync_1:5001"]
  client_3:
    <<: *demo_client
    command: [--client, "2", --nodes, "cluster_sync_3:5003,cluster_sync_4:5004,cluster_sync_5:5005,cluster_sync_1:5001,cluster_sync_2:5002"]
  client_4:
    <<: *demo_client
    command: [--client, "3", --nodes, "cluster_sync_4:5004,cluster_sync_5:5005,cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003"]
  client_5:
    <<: *demo_client
    command: [--client, "4", --nodes, "cluster_sync_5:5005,cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003,cluster_sync_4:5004"]

  # Stores what PUSH sockets send.
  pull:
    <<: *client
    command: [anel, send, --pull, "*:5555", --nodes, "cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003,cluster_sync_4:5004,cluster_sync_5:5005"]
    ports: ["127.0.0.1:${ANEL_HOST_PULL_PORT:-5555}:5555"]

  # Other containers can reach it, so it needs tokens. Mounting their folder lets it see a file that was replaced.
  gateway:
    <<: *client
    profiles: [gateway]
    # The complete image. It has its own name here, because an overlay may build localhost/anel:local at the same time.
    image: ${ANEL_IMAGE:-localhost/anel-gateway:local}
    build: {context: .., dockerfile: compose/Dockerfile, target: "${ANEL_BUILD_TARGET:-runtime}", args: [ANEL_DEBIAN]}
    command: [anel, gateway, --bind, "*", --tokens, /etc/gateway/tokens, --nodes, "cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003,cluster_sync_4:5004,cluster_sync_5:5005"]
    volumes: ["./gateway:/etc/gateway:ro,z"]
    ports: ["127.0.0.1:${ANEL_HOST_GATEWAY_PORT:-8090}:8090"]

  prometheus:
    image: prom/prometheus:v2.53.0
    profiles: [observe]
    # Only the owner of the shared folder and root can read the token of the nodes' metrics.
    user: "0:0"
    volumes:
      - ${ANEL_SHARED_DATA:-../shared_data}:/shared_data:ro,z
      - ring:/ring:ro
      - ./observe/prometheus.yml:/etc/prometheus/prometheus.yml:ro,z
      - ./observe/alarms.yml:/etc/prometheus/alarms.yml:ro,z
    ports: ["127.0.0.1:${ANEL_HOST_PROMETHEUS_PORT:-9090}:9090"]
  # Anybody who can reach the port can look at it. The password of `admin` is Grafana's default until somebody changes
  # it.
  grafana:
    image: grafana/grafana:11.1.0
    profiles: [observe]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/anel.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
    volumes:
      - ./observe/grafana/provisioning:/etc/grafana/provisioning:ro,z
      - ./observe/grafana/dashboards:/var/lib/grafana/dashboards:ro,z
    ports: ["127.0.0.1:${ANEL_HOST_GRAFANA_PORT:-3000}:3000"]

volumes:
  ring: {}
  demo: {}
