# A ring on three machines, here on one: each has a NATS server, a node, and a folder of its own with the same output.txt.
#
#   docker compose -f compose/three-machines.yml up --build
#   docker compose -f compose/three-machines.yml exec node_2 tail -F /shared_data/output.txt
#
# docs/guides/multiple-machines.md says when to go there, and how to run it on real machines. ANEL_NATS_IMAGE: the image of the servers, 2.14
# or newer.

x-nats: &nats
  image: ${ANEL_NATS_IMAGE:-nats:2.15.4}
  depends_on: &after_setup
    setup: {condition: service_completed_successfully}
  stop_grace_period: 10s

x-node: &node
  image: ${ANEL_IMAGE:-localhost/anel:local}
  pull_policy: never
  depends_on: *after_setup
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 2g
  pids_limit: 256
  restart: on-failure
  stop_grace_period: 10s

x-node-environment: &node_environment
  # The commands in /logins/bin add the servers' login to ANEL_LEDGER. Clients in these containers use the key `demo`.
  PATH: /logins/bin:/opt/anel:/usr/local/bin:/usr/bin:/bin
  ANEL_KEY: /logins/demo.key_secret
  ANEL_NODES_EXPECTED: 3
  ANEL_MODE: fast  # skips the election of each writer, for higher throughput
  # Taken from your environment, if they are set there (docs/guides/retention.md).
  ANEL_FORMAT:
  ANEL_RETENTION_BYTES:
  ANEL_RETENTION_DAYS:
  ANEL_COMPRESS:

services:
  # Builds the image, and generates the password and the keys of this installation.
  setup:
    <<: *node
    build: {context: .., dockerfile: compose/Dockerfile, target: "${ANEL_BUILD_TARGET:-runtime}", args: [ANEL_DEBIAN]}
    depends_on: []
    restart: "no"
    user: "0:0"  # the engine makes new volumes as root
    cap_add: [CHOWN, SETUID, SETGID, SETPCAP]
    network_mode: none
    healthcheck:
      disable: true
    command: [/opt/demo/machines-setup.sh]
    volumes: ["logins:/logins", "machine_1:/machine_1", "machine_2:/machine_2", "machine_3:/machine_3"]

  nats_1:
    <<: *nats
    command: [--config, /etc/anel/nats.conf, --name, nats_1]
    volumes: ["./nats.conf:/etc/anel/nats.conf:ro,z", "nats_1:/data", "logins:/logins:ro"]
  nats_2:
    <<: *nats
    command: [--config, /etc/anel/nats.conf, --name, nats_2]
    volumes: ["./nats.conf:/etc/anel/nats.conf:ro,z", "nats_2:/data", "logins:/logins:ro"]
  nats_3:
    <<: *nats
    command: [--config, /etc/anel/nats.conf, --name, nats_3]
    volumes: ["./nats.conf:/etc/anel/nats.conf:ro,z", "nats_3:/data", "logins:/logins:ro"]

  # Each node names the server on its own machine first.
  node_1:
    <<: *node
    environment: {<<: *node_environment, ANEL_LEDGER: "nats://nats_1:4222,nats_2:4222,nats_3:4222/orders"}
    volumes: ["machine_1:/shared_data", "logins:/logins:ro"]
  node_2:
    <<: *node
    environment: {<<: *node_environment, ANEL_LEDGER: "nats://nats_2:4222,nats_3:4222,nats_1:4222/orders"}
    volumes: ["machine_2:/shared_data", "logins:/logins:ro"]
  node_3:
    <<: *node
    environment: {<<: *node_environment, ANEL_LEDGER: "nats://nats_3:4222,nats_1:4222,nats_2:4222/orders"}
    volumes: ["machine_3:/shared_data", "logins:/logins:ro"]

volumes:
  logins: {}
  nats_1: {}
  nats_2: {}
  nats_3: {}
  machine_1: {}
  machine_2: {}
  machine_3: {}
