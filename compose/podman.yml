# The ring of docker-compose.yml, five nodes and five clients, for podman-compose. In the root of the repository:
#
#   podman build -f compose/Dockerfile -t anel:local .
#   podman-compose -f "$PWD/compose/podman.yml" up -d
#
# docs/guides/containers.md says more. ANEL_SHARED_DATA names another folder for the output.

name: anel

x-container: &container
  # The name of an image that was built here, so no registry is asked for it.
  image: localhost/anel:local
  pull_policy: never
  # Root in the container is the user who runs Podman, so the files are that user's.
  user: "${ANEL_UID:-0}:${ANEL_GID:-0}"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 2g
  pids_limit: 256

x-node: &node
  <<: *container
  volumes: ["${ANEL_SHARED_DATA:-../shared_data}:/shared_data:z"]
  command: [/opt/demo/aneld]

x-node-environment: &node_environment
  ANEL_NODES_EXPECTED: 5
  ANEL_ALLOW_ANONYMOUS: "on"  # a demo needs no keys
  ANEL_HOP_DELAY_MS: 70
  ANEL_HTTP_PORT: 8080
  ANEL_HTTP_BIND: "*"
  ANEL_FEED_PORT: 7001
  # The format, retention and archives, if your environment sets them (docs/guides/retention.md).
  ANEL_FORMAT:
  ANEL_RETENTION_BYTES:
  ANEL_RETENTION_DAYS:
  ANEL_COMPRESS:

# podman-compose cannot wait until the nodes are healthy, so each client does that itself.
x-client: &client
  <<: *container
  volumes: ["demo:/var/tmp"]
  command:
    - sh
    - -c
    - |
      trap exit TERM
      until anel status >/dev/null 2>&1; do sleep 1; done
      exec anel demo --together /var/tmp/start --client "$$CLIENT"

services:
  cluster_sync_1:
    <<: *node
    environment: {<<: *node_environment, ID: 0, PORT: 5001, ANEL_ADVERTISE: cluster_sync_1}
    ports: ["127.0.0.1:5001:5001", "127.0.0.1:8080:8080", "127.0.0.1:7001:7001"]
  cluster_sync_2:
    <<: *node
    environment: {<<: *node_environment, ID: 1, PORT: 5002, ANEL_ADVERTISE: cluster_sync_2}
    ports: ["127.0.0.1:5002:5002"]
  cluster_sync_3:
    <<: *node
    environment: {<<: *node_environment, ID: 2, PORT: 5003, ANEL_ADVERTISE: cluster_sync_3}
    ports: ["127.0.0.1:5003:5003"]
  cluster_sync_4:
    <<: *node
    environment: {<<: *node_environment, ID: 3, PORT: 5004, ANEL_ADVERTISE: cluster_sync_4}
    ports: ["127.0.0.1:5004:5004"]
  cluster_sync_5:
    <<: *node
    environment: {<<: *node_environment, ID: 4, PORT: 5005, ANEL_ADVERTISE: cluster_sync_5}
    ports: ["127.0.0.1:5005:5005"]

  # Each client uses its own node first, and another one if that does not answer.
  client_1:
    <<: *client
    environment:
      CLIENT: 0
      ANEL_NODES: cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003,cluster_sync_4:5004,cluster_sync_5:5005
  client_2:
    <<: *client
    environment:
      CLIENT: 1
      ANEL_NODES: cluster_sync_2:5002,cluster_sync_3:5003,cluster_sync_4:5004,cluster_sync_5:5005,cluster_sync_1:5001
  client_3:
    <<: *client
    environment:
      CLIENT: 2
      ANEL_NODES: cluster_sync_3:5003,cluster_sync_4:5004,cluster_sync_5:5005,cluster_sync_1:5001,cluster_sync_2:5002
  client_4:
    <<: *client
    environment:
      CLIENT: 3
      ANEL_NODES: cluster_sync_4:5004,cluster_sync_5:5005,cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003
  client_5:
    <<: *client
    environment:
      CLIENT: 4
      ANEL_NODES: cluster_sync_5:5005,cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003,cluster_sync_4:5004

volumes:
  demo: {}
