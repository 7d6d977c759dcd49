# Two independent rings, each with its own volume and output, and one reader of both.
#
#   docker compose -f compose/share/two-rings.yml up --build
#
# To keep this short, each ring has one node and no keys. ../docker-compose.yml shows a ring of five.

x-image: &image
  image: ${ANEL_IMAGE:-localhost/anel:local}
  pull_policy: never
  user: "${ANEL_UID:-1000}:${ANEL_GID:-1000}"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 2g
  pids_limit: 256
  stop_grace_period: 10s

x-client: &client
  <<: *image
  healthcheck:
    disable: true

services:
  ring_a:
    <<: *image
    build:
      context: ../..
      dockerfile: compose/Dockerfile
      target: ${ANEL_BUILD_TARGET:-runtime}
      args:
        UID: ${ANEL_UID:-1000}
        GID: ${ANEL_GID:-1000}
        ANEL_DEBIAN:
    environment: {ANEL_ALLOW_ANONYMOUS: "on"}
    volumes: ["data_a:/shared_data"]
  ring_b:
    <<: *image
    depends_on: [ring_a]  # only because that builds the image
    environment: {ANEL_ALLOW_ANONYMOUS: "on"}
    volumes: ["data_b:/shared_data"]

  client_a:
    <<: *client
    command: [anel, demo, --client, "0", --nodes, "ring_a:5001"]
    depends_on: {ring_a: {condition: service_healthy}}
  client_b:
    <<: *client
    command: [anel, demo, --client, "1", --nodes, "ring_b:5001"]
    depends_on: {ring_b: {condition: service_healthy}}

  # Prints one JSON object per message, with the name of its ring. Messages of one ring keep their order; messages of
  # different rings are in the order of their arrival. Lines of up to 4 KiB never mix, because a pipe takes that much in
  # one piece.
  reader:
    <<: *client
    volumes: ["data_a:/rings/a:ro", "data_b:/rings/b:ro"]
    depends_on: {ring_a: {condition: service_healthy}, ring_b: {condition: service_healthy}}
    command:
      - sh
      - -c
      - |
        for ring in a b; do
            anel watch "/rings/$$ring" --from start --json |
                while IFS= read -r line; do printf '{"ring":"%s",%s\n' "$$ring" "$${line#?}"; done &
        done
        wait
    stop_signal: SIGKILL

volumes:
  data_a: {}
  data_b: {}
