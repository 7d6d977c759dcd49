# The image of a node (`aneld`) and of the client (`anel`).
#
#   docker build -f compose/Dockerfile .                      from the sources (target `runtime`, the last)
#   docker build -f compose/Dockerfile --target prebuilt .    with the programs of build/release/bin, for tests
#
# With `--build-arg PROGRAMS=demo` the programs are built without NATS, and nothing for it is
# installed. Each stage declares that argument as late as it can, so that both images share the layers above it.
#
# Docker's classic builder runs every stage above the wanted one. So `prebuilt` comes before `build`, and works also
# when there are no programs to copy: COPY needs only one file to exist, and LICENSE always does. Both targets copy the
# programs at their end, so that a new build reuses the other layers.

# The release of Debian. For `prebuilt` it must be the one on which the programs were built.
ARG ANEL_DEBIAN
FROM debian:${ANEL_DEBIAN:-trixie}-slim AS base

FROM base AS runtime-base
# These are patterns, because each release of Debian has other versions of the libraries.
RUN apt-get update \
    && apt-get install -y --no-install-recommends libzmq5 \
        '^libprometheus-cpp-core1[.][0-9]+$' libzstd1 libxxhash0 libisal2 \
        '^libssl3(t64)?$' zlib1g \
    && rm -rf /var/lib/apt/lists/*
ARG UID=1000
ARG GID=1000
# -o allows numbers that another user or group of the image has already. With /etc/anel-image, a node insists on a volume.
RUN groupadd -o -g "$GID" anel \
    && useradd -o -u "$UID" -g "$GID" -d / -M -s /usr/sbin/nologin anel \
    && install -d -o "$UID" -g "$GID" /shared_data \
    && touch /etc/anel-image
# `as-owner PATH COMMAND...` lets root become the owner of PATH and drop all rights. It is for folders of the host, whose
# owner some desktops let nobody change.
RUN printf '%s\n' '#!/bin/sh -e' 'user=$(stat -c %u "$1") group=$(stat -c %g "$1"); shift' \
        'exec setpriv --reuid "$user" --regid "$group" --clear-groups --inh-caps=-all --bounding-set=-all "$@"' \
        >/usr/local/bin/as-owner \
    && chmod 755 /usr/local/bin/as-owner
# The scripts of docker-compose.yml. Their modes in a clone depend on its umask.
COPY compose/demo /opt/demo
RUN chmod -R 755 /opt/demo
ENV PATH=/opt/anel:$PATH PORT=5001 ANEL_BIND=* ANEL_DATA=/shared_data
# A node is healthy when it accepts messages. The interval is short because clients wait for this at each start.
HEALTHCHECK --interval=2s --timeout=5s --start-period=60s --retries=15 \
    CMD anel status --nodes "127.0.0.1:${PORT}" --healthy
CMD ["aneld"]

FROM runtime-base AS prebuilt
RUN apt-get update \
    && apt-get install -y --no-install-recommends '^libnats3[.][0-9]+' \
    && rm -rf /var/lib/apt/lists/*
USER anel
COPY LICENSE build/release/bin/anel* /opt/anel/
COPY LICENSE build/release/lib/anel/* /opt/lib/anel/

FROM mambaorg/micromamba:2 AS micromamba

FROM base AS build
RUN apt-get update \
    && apt-get install -y --no-install-recommends libc6-dev binutils ninja-build pkg-config libzmq3-dev cppzmq-dev \
        libmsgpack-cxx-dev libboost-dev libboost-program-options-dev \
        nlohmann-json3-dev libxxhash-dev prometheus-cpp-dev libssl-dev libzstd-dev \
        zlib1g-dev libisal-dev \
    && rm -rf /var/lib/apt/lists/*
# Debian's compiler and CMake are too old.
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY --from=micromamba /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY programs/package/toolchain.sh /toolchain/
RUN bash /toolchain/toolchain.sh /toolchain g++ cmake && rm -rf /toolchain/cache
ENV PATH=/toolchain/bin:$PATH
WORKDIR /src
COPY LICENSE CMakeLists.txt CMakePresets.json ./
COPY common common
COPY ring ring
COPY store store
COPY programs programs
COPY client client
RUN cmake --preset release -DANEL_TESTS=OFF -DANEL_PACKAGING=OFF -DANEL_NATS=OFF \
    && cmake --build --preset release --target programs
ARG PROGRAMS
RUN [ "$PROGRAMS" = demo ] || { apt-get update \
    && apt-get install -y --no-install-recommends libnats-dev \
    && rm -rf /var/lib/apt/lists/* \
    && cmake -DANEL_NATS=ON build/release \
    && cmake --build --preset release --target programs; }
# The commit for --version comes last, so that a new one alone compiles only one small library. HEAD is a hash, or names a branch
# that has a file or a line in packed-refs. Sources without .git still match the pattern, with .gitattributes.
# The programs that were built above are then linked again.
COPY .git* /git/
RUN head=$(sed 's/^ref: //' /git/HEAD) && hash=$(cat "/git/$head" || grep " $head$" /git/packed-refs || echo "$head"); \
    cmake -DANEL_COMMIT="$(printf %.8s "$hash")" build/release \
    && cmake --build --preset release --target programs \
    && install -D --strip -t /opt/anel build/release/bin/* \
    && install -D -t /opt/lib/anel build/release/lib/anel/* \
    && install -m 644 -t /opt/anel LICENSE

FROM runtime-base AS runtime
ARG PROGRAMS
RUN [ "$PROGRAMS" = demo ] || { apt-get update \
    && apt-get install -y --no-install-recommends '^libnats3[.][0-9]+' \
    && rm -rf /var/lib/apt/lists/*; }
USER anel
COPY --from=build /opt/ /opt/
