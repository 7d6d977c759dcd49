# On top of docker-compose.yml: the ring serves only clients that have a key. First make the keys of the five clients, then
# start the ring:
#
#   docker compose -f compose/docker-compose.yml -f compose/docker-compose.secure.yml run --rm keys
#   docker compose -f compose/docker-compose.yml -f compose/docker-compose.secure.yml up --build
#
# Without the first step the clients find no keys, and the ring refuses them.
# The status page shows message text after you open the link from `anel status --search`.
#
# ANEL_KEYS: the folder for the keys (../keys). Each client gets its own as a secret, and nobody else sees it.
# share/readers.secure.yml gives `feed_reader` its key.
#
# docs/reference/security.md tells what this defends, and what it does not.

services:
  keys:
    image: ${ANEL_DEMO_IMAGE:-localhost/anel-demo:local}
    pull_policy: never
    depends_on:
      setup: {condition: service_completed_successfully}
    profiles: [keys]
    network_mode: none
    # Root, because the engine may have made the folders. In the data folder, anel key takes the ids of its owner.
    user: "0:0"
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, SETUID, SETGID]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    mem_limit: 2g
    pids_limit: 256
    environment: {ANEL_DATA: /ring/shared_data}
    volumes: ["${ANEL_SHARED_DATA:-../shared_data}:/shared_data:z", "ring:/ring", "demo:/demo:ro", "${ANEL_KEYS:-../keys}:/keys:z"]
    working_dir: /keys
    # Where a desktop refuses chown, any user may read a key, but only the owner of the folder can get to it.
    command:
      - sh
      - -euc
      - |
        give() { chown "$$(stat -c %u:%g /demo/owner)" "$$1" 2>/dev/null || chmod "$$2" "$$1"; }
        give . 700
        for client in client_1 client_2 client_3 client_4 client_5 feed_reader gateway; do
          if ! [ -e $$client.key_secret ] || ! [ -e $$ANEL_DATA/.anel/clients/$$client.key ]; then
            rm -f $$client.key_secret
            if [ $$client = feed_reader ]; then anel key new $$client --rights read; else anel key new $$client; fi
            give $$client.key_secret 644
          fi
        done

  # Other users of the host cannot read a new ledger.
  setup: {environment: {ANEL_ALLOW_ANONYMOUS: ""}}
  # The demo's PULL port accepts messages from anybody, so it is not started, and gets no key.
  pull: {profiles: [never]}
  # The terminal shows no token and no message, but the nodes' complete logs, with every client that they refuse.
  rounds: {profiles: [never]}
  cluster_sync_1: &closed {environment: {ANEL_LOG: "${ANEL_LOG:-info}", ANEL_ALLOW_ANONYMOUS: ""}}
  cluster_sync_2: *closed
  cluster_sync_3: *closed
  cluster_sync_4: *closed
  cluster_sync_5: *closed

  client_1: {environment: {ANEL_KEY: /run/secrets/client_1}, secrets: [client_1]}
  client_2: {environment: {ANEL_KEY: /run/secrets/client_2}, secrets: [client_2]}
  client_3: {environment: {ANEL_KEY: /run/secrets/client_3}, secrets: [client_3]}
  client_4: {environment: {ANEL_KEY: /run/secrets/client_4}, secrets: [client_4]}
  client_5: {environment: {ANEL_KEY: /run/secrets/client_5}, secrets: [client_5]}
  gateway: {environment: {ANEL_KEY: /run/secrets/gateway}, secrets: [gateway]}

secrets:
  client_1: {file: "${ANEL_KEYS:-../keys}/client_1.key_secret"}
  client_2: {file: "${ANEL_KEYS:-../keys}/client_2.key_secret"}
  client_3: {file: "${ANEL_KEYS:-../keys}/client_3.key_secret"}
  client_4: {file: "${ANEL_KEYS:-../keys}/client_4.key_secret"}
  client_5: {file: "${ANEL_KEYS:-../keys}/client_5.key_secret"}
  gateway: {file: "${ANEL_KEYS:-../keys}/gateway.key_secret"}
