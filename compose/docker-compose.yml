# A ring of five nodes and five clients; output.txt appears in ../shared_data.
#
#   docker compose up --build        in the root of the repository; docker-compose 1.29 works as well
#
# docs/guides/containers.md lists the variables that you can set. The scripts in /opt/demo come from compose/demo.

services:
  # ---- The five nodes. They differ only in their id and ports. The first one names (&) what the others reuse (*). ----

  cluster_sync_1:
    environment:
      ID: 0
      PORT: 5001          # for clients; not 5000, which macOS uses
      CLUSTER_PORT: 5100  # for the other nodes
      ANEL_ADVERTISE: cluster_sync_1
      <<: &node_environment
        ANEL_NODES_EXPECTED: 5
        # A token with messages waits this long at each hop, so you can watch the vote, and each round has a line of each client.
        ANEL_HOP_DELAY_MS: ${ANEL_DEMO_HOP_MS:-70}
        ANEL_ALLOW_ANONYMOUS: "on"    # a demo needs no keys; for production, use elastic.yml
        ANEL_DATA: /ring/shared_data  # a link, which `setup` makes: to the host's folder, or to one on the volume
        ANEL_HTTP_PORT: 8080          # the status page and metrics, for requests with the token
        ANEL_HTTP_BIND: "*"
        ANEL_FEED_PORT: 7001          # for readers that do not have the volume
        PATH: /opt/demo:/opt/anel:/usr/local/bin:/usr/bin:/bin
        # These are passed on if your environment sets them.
        <<: {ANEL_LOG: null, ANEL_FORMAT: null, ANEL_OUTPUT_BYTES: null, ANEL_OUTPUT_SECONDS: null, ANEL_OUTPUT_SECONDS_MIN: null,
             ANEL_RETENTION_BYTES: null, ANEL_RETENTION_DAYS: null, ANEL_COMPRESS: null}
    ports:
      - "127.0.0.1:${ANEL_HOST_PORT_1:-5001}:5001"
      - "127.0.0.1:${ANEL_HOST_HTTP_PORT:-8080}:8080"
      - "127.0.0.1:${ANEL_HOST_FEED_PORT:-7001}:7001"
    <<: &node
      command: [/opt/demo/quietly.sh, aneld]
      volumes: ["${ANEL_SHARED_DATA:-../shared_data}:/shared_data:z", "ring:/ring", "demo:/demo"]
      # The mirror is stopped after the nodes, so that it has their last messages.
      depends_on: {setup: {condition: service_completed_successfully}, mirror: {condition: service_started}}
      healthcheck: {interval: 15s, retries: 3}  # each check costs more CPU time than the node does in seconds
      stop_grace_period: 10s                    # to write what the node has accepted, and to leave the ring
      <<:
        # No image is pulled, because anybody can publish one. docker-compose 1.29 ignores the policy, so the name is in no registry.
        - &image {image: "${ANEL_DEMO_IMAGE:-localhost/anel-demo:local}", pull_policy: never}
        # A node keeps itself below ANEL_MEMORY_BYTES, by default 2 GiB. Change that and mem_limit together.
        - &confined {read_only: true, cap_drop: [ALL], security_opt: ["no-new-privileges:true"], mem_limit: 2g, pids_limit: 256}
        # Compose cannot ask who owns the data folder. So a container starts as root, and at once becomes the user that `setup` chose.
        - &as_owner {entrypoint: [as-owner, /demo/owner], user: "0:0", cap_add: [SETUID, SETGID, SETPCAP]}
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

  # ---- The five clients. Each uses its own node first, and another one if that does not answer. ----

  client_1:
    command: [--client, "0", --nodes, "cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003,cluster_sync_4:5004,cluster_sync_5:5005"]
    <<: &demo_client
      # The clients share a scratch file, in which they agree on when message 0 is due.
      entrypoint: [as-owner, /demo/owner, /opt/demo/quietly.sh, anel, demo, --together, /demo/owner/start, --interval-ms, "${ANEL_DEMO_INTERVAL_MS:-1000}"]
      <<: &client
        <<: [*image, *confined, *as_owner]
        volumes: ["demo:/demo"]
        healthcheck: {disable: true}  # the image's check is for nodes
        # Clients retry until there is a ring, so they need not wait for a health check.
        depends_on: [cluster_sync_1, cluster_sync_2, cluster_sync_3, cluster_sync_4, cluster_sync_5]
        stop_grace_period: 10s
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

  # ---- Helpers of the demo. They are not part of the ring. ----

  # Only this service builds the image, because several builds of one name at once fail with today's image store. The image
  # lacks NATS, so it must not replace localhost/anel:local.
  # It then chooses where the ledger lies. A ledger that is in the host's folder stays there. It is root,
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

  # Stores what PUSH sockets send.
  pull:
    <<: *client
    restart: on-failure # its senders have no other address
    command: [/opt/demo/quietly.sh, anel, send, --pull, "*:5555", --allow-anonymous, --nodes, "cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003,cluster_sync_4:5004,cluster_sync_5:5005"]
    ports: ["127.0.0.1:${ANEL_HOST_PULL_PORT:-5555}:5555"]

  # ---- Only with `--profile gateway` or `--profile observe`. ----

  # Other containers can reach it, so it needs tokens. Mounting their folder lets it see a file that was replaced.
  gateway:
    <<: *client
    profiles: [gateway]
    # The image with NATS. Like each overlay, it has its own name for it, because they may be built at the same time.
    image: ${ANEL_IMAGE:-localhost/anel-gateway:local}
    build: {context: .., dockerfile: compose/Dockerfile, target: "${ANEL_BUILD_TARGET:-runtime}", args: [ANEL_DEBIAN]}
    command: [anel, gateway, --bind, "*", --tokens, /etc/gateway/tokens, --nodes, "cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003,cluster_sync_4:5004,cluster_sync_5:5005"]
    volumes: ["./gateway:/etc/gateway:ro,z", "demo:/demo:ro"]
    ports: ["127.0.0.1:${ANEL_HOST_GATEWAY_PORT:-8090}:8090"]

  prometheus:
    image: prom/prometheus:v3.17.0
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
    image: grafana/grafana:13.4.1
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
