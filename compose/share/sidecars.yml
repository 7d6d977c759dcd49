# Two applications that only write their own log files, and a sidecar for each that sends the lines into the ring of
# ../docker-compose.yml, exactly once (docs/guides/log-files.md):
#
#   docker compose -f compose/docker-compose.yml -f compose/share/sidecars.yml up --build
#
# Kill a sidecar or a node, start it again, and look for "shop" and "billing" in output.txt.

x-beside: &beside
  image: ${ANEL_IMAGE:-localhost/anel-sidecars:local}
  pull_policy: never
  user: "${ANEL_UID:-1000}:${ANEL_GID:-1000}"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 2g
  pids_limit: 256
  # The health check of the image is for nodes.
  healthcheck:
    disable: true
  depends_on:
    sidecars_owner:
      condition: service_completed_successfully

# It stands for any program that knows nothing of Anel. It writes ten lines a second, renames its log after each
# hundred (ANEL_LOG_LINES), and keeps a hundred old files. So its sidecar may be away for a quarter of an hour.
x-application: &application
  <<: *beside
  network_mode: none
  # As process 1 of a container, a shell ignores SIGTERM.
  stop_signal: SIGKILL
  command:
    - sh
    - -c
    - |
      cd /logs
      line=0
      while sleep 0.1; do
        line=$$((line + 1))
        echo "$$NAME line $$line" >>app.log
        if [ $$((line % ${ANEL_LOG_LINES:-100})) -eq 0 ]; then
          for old in $$(seq 99 -1 1); do [ ! -f app.log.$$old ] || mv app.log.$$old app.log.$$((old + 1)); done
          mv app.log app.log.1
        fi
      done

# A sidecar needs a client id of its own, the folder of the log, and a volume for its state file.
x-sidecar: &sidecar
  <<: *beside
  restart: unless-stopped
  environment:
    ANEL_NODES: cluster_sync_1:5001,cluster_sync_2:5002,cluster_sync_3:5003

services:
  shop:
    <<: *application
    environment: {NAME: shop}
    volumes: ["shop_logs:/logs"]
    # Files that are rotated before the first run of a sidecar are not sent.
    depends_on: [shop_sidecar]

  shop_sidecar:
    <<: *sidecar
    command: [anel, send, --id, shop, --follow, /logs/app.log, --state, /state/shop.state]
    volumes: ["shop_logs:/logs:ro", "sidecar_state:/state"]

  billing:
    <<: *application
    environment: {NAME: billing}
    volumes: ["billing_logs:/logs"]
    depends_on: [billing_sidecar]

  billing_sidecar:
    <<: *sidecar
    command: [anel, send, --id, billing, --follow, /logs/app.log, --state, /state/billing.state]
    volumes: ["billing_logs:/logs:ro", "sidecar_state:/state"]

  # The engine makes new volumes as root. This gives them to the user of the other services.
  sidecars_owner:
    <<: *beside
    # The demo's image cannot follow files, so this service builds the complete one for the others in this file.
    # Paths in an overlay are relative to the first file.
    build: {context: .., dockerfile: compose/Dockerfile, target: "${ANEL_BUILD_TARGET:-runtime}", args: [ANEL_DEBIAN]}
    user: "0:0"
    cap_add: [CHOWN]
    network_mode: none
    depends_on:
      setup: {condition: service_completed_successfully}
    volumes: ["shop_logs:/shop", "billing_logs:/billing", "sidecar_state:/state"]
    command: ["chown", "${ANEL_UID:-1000}:${ANEL_GID:-1000}", /shop, /billing, /state]

# `down -v` removes them. Remove the ring's data with them: a sidecar without its state file does not go on in a ring
# that knows its id.
volumes:
  shop_logs: {}
  billing_logs: {}
  sidecar_state: {}
