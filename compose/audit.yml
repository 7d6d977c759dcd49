# On top of docker-compose.yml: a signer, and an auditor who checks the ring's messages against its heads.
#
#   docker compose -f compose/docker-compose.yml -f compose/audit.yml up --build
#
# docs/reference/audit.md goes through it. Settings, from the environment: ANEL_AUDIT (the folder for the key and the
# heads, ../audit), ANEL_SIGNER_UID (the signer's user, 2000; it must not be the ring's) and ANEL_SIGNER_NAME (of a new
# key, example.com/anel). If clients need keys, give the signer one, as share/readers.secure.yml does for its reader.

x-audit: &audit
  image: ${ANEL_IMAGE:-localhost/anel-audit:local}
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 2g
  pids_limit: 256
  # The health check of the image is for nodes.
  healthcheck:
    disable: true
  volumes:
    - ${ANEL_AUDIT:-../audit}:/audit:z
  working_dir: /audit
  depends_on:
    signing_key: {condition: service_completed_successfully}

services:
  # Makes the key at the first start, and gives the folder to the signer. Only that user can read signing.key. Where a
  # desktop refuses that, the signer runs as the owner that the key has.
  signing_key:
    <<: *audit
    # The demo's image cannot sign, so this service builds the complete one for the others in this file.
    build: {context: .., dockerfile: compose/Dockerfile, target: "${ANEL_BUILD_TARGET:-runtime}", args: [ANEL_DEBIAN]}
    depends_on:
      setup: {condition: service_completed_successfully}
    user: "0:0"
    cap_add: [CHOWN, DAC_OVERRIDE]
    network_mode: none
    command:
      - sh
      - -euc
      - |
        [ -e signing.key ] || anel sign --new-key "${ANEL_SIGNER_NAME:-example.com/anel}" --signing-key signing.key
        mkdir -p heads
        chown ${ANEL_SIGNER_UID:-2000}:${ANEL_SIGNER_UID:-2000} . heads signing.key 2>/dev/null || true

  # It has no access to the data folder, so it could as well run on another machine. It is not started again when it
  # ends by itself: then messages are missing or were taken back, and somebody has to read its last line.
  signer:
    <<: *audit
    entrypoint: [as-owner, signing.key]
    user: "0:0"
    cap_add: [SETUID, SETGID, SETPCAP]
    command: [anel, sign, "cluster_sync_1:7001", "cluster_sync_2:7001", "cluster_sync_3:7001",
              --signing-key, signing.key, --heads, heads]

  # For `docker compose run auditor COMMAND`. It writes nothing, and cannot read the secret key.
  auditor:
    <<: *audit
    profiles: [auditor]
    entrypoint: [as-owner, /demo/owner]
    user: "0:0"
    cap_add: [SETUID, SETGID, SETPCAP]
    network_mode: none
    environment: {ANEL_DATA: /ring/shared_data}
    volumes:
      - ${ANEL_SHARED_DATA:-../shared_data}:/shared_data:ro,z
      - ring:/ring:ro
      - demo:/demo:ro
      - ${ANEL_AUDIT:-../audit}:/audit:ro,z
    command: [anel, verify, --heads, heads, --public-key, signing.key.pub]
