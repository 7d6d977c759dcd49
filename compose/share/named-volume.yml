# The ring of ../docker-compose.yml on a volume of the engine alone: the host gets no output.txt.
#
#   export ANEL_SHARED_DATA=ring_data
#   docker compose -f compose/docker-compose.yml -f compose/share/named-volume.yml up --build
#
# `docker compose ... down` keeps the volume, `down -v` removes it with all that was written.
volumes:
  ring_data: {}
