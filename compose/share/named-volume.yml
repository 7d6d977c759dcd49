# The ring of ../docker-compose.yml on a volume of the engine alone: the host gets no output.txt.
#
#   export ANEL_SHARED_DATA=ring_data
#   docker compose -f compose/docker-compose.yml -f compose/share/named-volume.yml up --build
#
# `docker compose ... down` keeps the volume, `down -v` removes it with all that was written.
services:
  # Docker gives an empty volume to the image's user whenever it creates a container. So put a file into it, and give it to
  # root. The ring then runs as the owner of the clone, who also gets the host's folders for keys and exports.
  setup:
    command:
      - sh
      - -euc
      - |
        [ -n "$$(ls -A /shared_data)" ] || { touch /shared_data/.keep; chown 0:0 /shared_data; }
        exec /opt/demo/setup.sh

volumes:
  ring_data: {}
