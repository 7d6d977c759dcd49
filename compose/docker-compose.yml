# A ring of five nodes and five clients; output.txt appears in ../shared_data.
#
#   docker compose up --build        in the root of the repository; docker-compose 1.29 works as well
#
# Settings, from the environment: ANEL_SHARED_DATA (the folder; the ring runs as its owner),
# ANEL_UID and ANEL_GID (who gets the folder if root owns it; by default the owner of this clone, or 1000),
# ANEL_LOG (info or debug: the nodes' complete logs; by default each warning is shown once),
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
# docs/guides/containers.md is the guide. The scripts in /opt/demo come from compose/demo.
#
# With `--profile gateway` the ring takes messages over HTTP (ANEL_HOST_GATEWAY_PORT, 8090; docs/guides/http.md).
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
  - demo:/demo

# What a container of ours may do: write to its volumes, and no more. A node keeps itself below ANEL_MEMORY_BYTES,
# by default 2 GiB, whatever its clients do. Change that and mem_limit together.
x-confined: &confined
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 2g
  pids_limit: 256

# Compose cannot ask who owns the data folder. So a container starts as root, and at once becomes the user that `setup` has
# chosen, without any capability.
x-as-owner: &as_owner
  entrypoint: [as-owner, /demo/owner]
  user: "0:0"
  cap_add: [SETUID, SETGID, SETPCAP]

x-node: &node
  <<: [*image, *confined, *as_owner]
  volumes: *volumes
  depends_on:
    setup: {condition: service_completed_successfully}
    # So the mirror is stopped after the nodes, and has their last messages.
    mirror: {condition: service_started}
  command: [/opt/demo/quietly.sh, aneld]
  # Each check starts a process through the engine, which costs more CPU time than the node does in seconds.
  healthcheck: {interval: 15s, retries: 3}
  # A node that is told to stop writes what it has accepted and leaves the ring, usually within a second or two.
  stop_grace_period: 10s

x-node-environment: &node_environment
  PATH: /opt/demo:/opt/anel:/usr/local/bin:/usr/bin:/bin
  ANEL_NODES_EXPECTED: 5
  # A demo needs no keys: other containers and the host may write and read. For production, use elastic.yml.
  ANEL_ALLOW_ANONYMOUS: "on"
  ANEL_DATA: /ring/shared_data
  # A token with messages waits this long at each hop, so you can watch the vote, and each round has a line of each client.
  ANEL_HOP_DELAY_MS: ${ANEL_DEMO_HOP_MS:-70}
  ANEL_LOG:  # debug shows each hop
  # These seed a new ledger, if your environment sets them. Later anel settings changes them (docs/guides/retention.md).
  ANEL_FORMAT:
  ANEL_OUTPUT_BYTES:
  ANEL_OUTPUT_SECONDS:
  ANEL_OUTPUT_SECONDS_MIN:
  ANEL_RETENTION_BYTES:
  ANEL_RETENTION_DAYS:
  ANEL_COMPRESS:
  # Status page and metrics, for requests with the token: the service `rounds` prints a link.
  ANEL_HTTP_PORT: 8080
  ANEL_HTTP_BIND: "*"
  # Durable messages for readers that do not have the volume: anel watch cluster_sync_1:7001 ...
  ANEL_FEED_PORT: 7001

x-client: &client
  <<: [*image, *confined, *as_owner]
  volumes: ["demo:/demo"]
  # The health check of the image is for nodes.
  healthcheck:
    disable: true
  # Clients retry until there is a ring, so they need not wait for a health check.
  depends_on: [cluster_sync_1, cluster_sync_2, cluster_sync_3, cluster_sync_4, cluster_sync_5]
  stop_grace_period: 10s

# The demo clients share a scratch file, in which they agree on when message 0 is due.
x-demo-client: &demo_client
  <<: *client
  entrypoint: [as-owner, /demo/owner, /opt/demo/quietly.sh, anel, demo, --together, /demo/owner/start, --interval-ms, "${ANEL_DEMO_INTERVAL_MS:-1000}"]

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
        PROGRAMS: ${ANEL_BUILD_PROGRAMS:-demo}
        ANEL_DEBIAN:
    user: "0:0"
    cap_add: [CHOWN, DAC_OVERRIDE, SETUID, SETGID]
    network_mode: none
    healthcheck:
      disable: true
    environment: {ANEL_UID: null, ANEL_GID: null, ANEL_ALLOW_ANONYMOUS: "on"}
    volumes:
      - ${ANEL_SHARED_DATA:-../shared_data}:/shared_data:z
      - ring:/ring
      - demo:/demo
      - ./Dockerfile:/clone/Dockerfile:ro,z  # only to see who owns it
    command: [/opt/demo/setup.sh]

  # Prints the link to the status page, where to send, and each round.
  rounds:
    <<: *client
    depends_on:
      setup: {condition: service_completed_successfully}
    environment:
      PAGE_PORT: ${ANEL_HOST_HTTP_PORT:-8080}
      REQ_PORT: ${ANEL_HOST_PORT_1:-5001}
      PUSH_PORT: ${ANEL_HOST_PULL_PORT:-5555}
    volumes: ["${ANEL_SHARED_DATA:-../shared_data}:/shared_data:ro,z", "ring:/ring:ro", "demo:/demo:ro"]
    command: [/opt/demo/rounds.sh, "cluster_sync_1:7001", "cluster_sync_2:7001", "cluster_sync_3:7001", "cluster_sync_4:7001", "cluster_sync_5:7001"]
    logging:
      driver: json-file
      options: {max-size: 50m}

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

  # The ports begin with 5001 and 7001, because macOS uses 5000 and 7000.
  cluster_sync_1:
    <<: *node
    environment: {<<: *node_environment, ID: 0, PORT: 5001, CLUSTER_PORT: 5100, ANEL_ADVERTISE: cluster_sync_1}
    ports:
      - "127.0.0.1:${ANEL_HOST_PORT_1:-5001}:5001"
      - "127.0.0.1:${ANEL_HOST_HTTP_PORT:-8080}:8080"
      - "127.0.0.1:${ANEL_HOST_FEED_PORT:-7001}:7001"
  cluster_sync_2:
    <<: *node
    environment: {<<: *node_environment, ID: 1, PORT: 5002, CLUSTER_PORT: 5101, ANEL_ADVERTISE: cluster_sync_2}
    ports:
      - "127.0.0.1:${ANEL_HOST_PORT_2:-5002}:5002"
      # The status page goes on here when the first node is killed.
      - "127.0.0.1:${ANEL_HOST_HTTP_PORT_2:-8081}:8080"
      - "127.0.0.1:${ANEL_HOST_FEED_PORT_2:-7002}:7001"
  cluster_sync_3:
    <<: *node
    environment: {<<: *node_environment, ID: 2, PORT: 5003, CLUSTER_PORT: 5102, ANEL_ADVERTISE: cluster_sync_3}
    ports: ["127.0.0.1:${ANEL_HOST_PORT_3:-5003}:5003", "127.0.0.1:${ANEL_HOST_FEED_PORT_3:-7003}:7001"]
  cluster_sync_4:
    <<: *node
    environment: {<<: *node_environment, ID: 3, PORT: 5004, CLUSTER_PORT: 5103, ANEL_ADVERTISE: cluster_sync_4}
    ports: ["127.0.0.1:${ANEL_HOST_PORT_4:-5004}:5004", "127.0.0.1:${ANEL_HOST_FEED_PORT_4:-7004}:7001"]
  cluster_sync_5:
    <<: *node
    environment: {<<: *node_environment, ID: 4, PORT: 5005, CLUSTER_PORT: 5104, ANEL_ADVERTISE: cluster_sync_5}
    ports: ["127.0.0.1:${ANEL_HOST_PORT_5:-5005}:5005", "127.0.0.1:${ANEL_HOST_FEED_PORT_5:-7005}:7001"]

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
    restart: on-failure # its senders have no other address
    command: [/opt/demo/quietly.sh, anel, send, --pull, "*:5555", --allow-anonymous, --nodes, "cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003,cluster_sync_4:5004,cluster_sync_5:5005"]
    ports: ["127.0.0.1:${ANEL_HOST_PULL_PORT:-5555}:5555"]

  # Other containers can reach it, so it needs tokens. Mounting their folder lets it see a file that was replaced.
  gateway:
    <<: *client
    profiles: [gateway]
    # The complete image. Like each overlay, it has its own name for it, because they may be built at the same time.
    image: ${ANEL_IMAGE:-localhost/anel-gateway:local}
    build: {context: .., dockerfile: compose/Dockerfile, target: "${ANEL_BUILD_TARGET:-runtime}", args: [ANEL_DEBIAN]}
    command: [anel, gateway, --bind, "*", --tokens, /etc/gateway/tokens, --nodes, "cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003,cluster_sync_4:5004,cluster_sync_5:5005"]
    volumes: ["./gateway:/etc/gateway:ro,z", "demo:/demo:ro"]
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
