# Runs .ci/run on both releases of Debian. A part of the last tier runs on request.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
    inputs:
      part:
        description: A part of the tier `release` (./dev test --help lists them); empty for the usual run
        default: ""

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        debian: [bookworm, trixie]
    container:
      image: debian:${{ matrix.debian }}
      # The tests mount file systems, make networks and start a Docker engine.
      options: --privileged --init --shm-size 2g
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
      - if: ${{ !inputs.part }}
        run: .ci/run
        env:
          ANEL_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
      - if: ${{ inputs.part }}
        run: ./dev test release --strict --part "$PART"
        env:
          PART: ${{ inputs.part }}
          ANEL_WERROR: "ON"
