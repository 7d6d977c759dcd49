# A Debian that has what the package needs or recommends, and what its unit is checked with. The names come from the package.
ARG ANEL_DEBIAN
FROM debian:${ANEL_DEBIAN}-slim
ARG NEEDS
RUN apt-get update \
    && apt-get install -y --no-install-recommends $NEEDS systemd strace procps \
    && rm -rf /var/lib/apt/lists/*
