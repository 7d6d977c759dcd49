# Every change gets .ci/run on both releases of Debian, and the rest of the second tier beside it. Each night they run again,
# with one part of the tier `release`.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      part:
        description: A part of the tier `release` (./dev test --help lists them)
        default: nightly

permissions:
  contents: read

env:
  ANEL_WERROR: "ON"

jobs:
  checks:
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
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # so that `./dev lint-new` can compare its list of old files with the history
      - uses: ./.github/actions/prepare
        with:
          cache: checks-${{ matrix.debian }}
      - run: .ci/run

  second-tier:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part: [others, tsan, lint]
    container:
      image: debian:bookworm
      options: --privileged --init --shm-size 2g
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git
      - uses: actions/checkout@v7
      - uses: ./.github/actions/prepare
        with:
          cache: ${{ matrix.part }}
      - run: ./dev test full --part ${{ matrix.part }} --strict

  release-part:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 300
    container:
      image: debian:bookworm
      options: --privileged --init --shm-size 2g
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # compatibility.old_guides takes the guides of 3.0 from the history
      - uses: ./.github/actions/prepare
        with:
          cache: release
      - run: ./dev test release --part "$PART" --strict
        env:
          PART: ${{ inputs.part || 'nightly' }}
