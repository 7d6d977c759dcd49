#!/usr/bin/env bash
# Runs a command with the latest Docker: current Compose and buildx, and a daemon with an empty containerd image store.
# Debian's stable releases ship none of these.
#
#   latest_docker.sh [--classic-store] [--share] COMMAND...
#
# --share: the command's temporary files are on a file system that behaves like a desktop's shared folder.
#
# All of it happens in namespaces of its own. So that engine disturbs no other, the ports of the compose files are free,
# and nothing is left running or mounted. Exit code 77: we are not root, or the programs cannot be had.
set -euo pipefail
root=$(readlink -f "$(dirname "${BASH_SOURCE[0]}")/../..")
clients=$root/build/tools/latest_compose engine=$root/build/tools/latest_docker_engine
buildx=0.34.1

skip() { echo "skipped: $*" >&2; exit 77; }

# Outside: gets the programs, and starts this script again as process 1 of the new namespaces.
if [ $$ -ne 1 ]; then
    [ "$(id -u)" -eq 0 ] || skip "only root can start a Docker engine"
    "$root/dev" install docker latest_docker
    "$root/tests/programs/package/systems/unpack.sh" "$engine" sid docker.io containerd
    [ -x "$clients/bin/docker" ] || command -v micromamba >/dev/null || skip "micromamba is not installed"
    [ -x "$clients/bin/docker" ] ||
        micromamba create -qy -p "$clients" -c conda-forge docker-compose=5.5.1 docker-buildx=$buildx docker-cli=29.5.2 ||
        skip "today's Compose cannot be had with micromamba"
    folder=$(mktemp -d "${TMPDIR:-/tmp}/anel-today.XXXXXX")
    chmod 755 "$folder"
    trap 'pkill -KILL -P "$inside" && wait; rm -rf --one-file-system "$folder"' EXIT
    TMPDIR=$folder unshare --net --mount --pid --mount-proc --kill-child "$0" "$@" 7</proc/self/ns/net &
    inside=$!
    wait "$inside"
    exit
fi

# Builds get their packages through the network of the machine.
read -r -n 1 < <(nsenter --net=/proc/self/fd/7 slirp4netns --configure --disable-host-loopback --ready-fd 3 1 tap0 \
    3>&1 >"$TMPDIR/network.log" 2>&1) || skip "no network for the engine: $(tail -n 1 "$TMPDIR/network.log")"

has_containerd_store=true
if [ "$1" = --classic-store ]; then has_containerd_store=false && shift; fi
export DOCKER_CONFIG=$TMPDIR/docker DOCKER_HOST=unix://$TMPDIR/docker.sock ANEL_ENGINE_DIR=$TMPDIR/engine
export PATH=$clients/bin:$engine/usr/sbin:$engine/usr/bin:$PATH
unset DOCKER_BUILDKIT DOCKER_CONTEXT
mkdir -p "$DOCKER_CONFIG/cli-plugins" "$ANEL_ENGINE_DIR"
# The engine would use the machine's containerd if it saw that one's socket.
for folder in /run/containerd /run/docker; do mkdir -p $folder && mount -t tmpfs none $folder; done
cat >"$ANEL_ENGINE_DIR/daemon.json" <<END
{"hosts": ["$DOCKER_HOST"], "dns": ["10.0.2.3"], "features": {"containerd-snapshotter": $has_containerd_store}}
END
ln -s "$clients/bin/docker-compose" "$DOCKER_CONFIG/cli-plugins/"
# This build of buildx calls itself 0.0.0, which Compose refuses as too old.
cat >"$DOCKER_CONFIG/cli-plugins/docker-buildx" <<END
#!/bin/sh
[ "\$1" = docker-cli-plugin-metadata ] || exec "$clients/bin/docker-buildx" "\$@"
echo '{"SchemaVersion": "0.1.0", "Vendor": "Docker Inc.", "Version": "v$buildx"}'
END
chmod +x "$DOCKER_CONFIG/cli-plugins/docker-buildx"
if [ "$1" = --share ]; then
    shift
    mkdir "$TMPDIR/share"
    TMPDIR=$TMPDIR/share
    bindfs --chown-deny "$TMPDIR" "$TMPDIR"
fi
"$@" &
wait $!
