# Publishes a tag such as v2.0.0. programs/package/dist/README.md lists the variables and the secret that this needs.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: write

jobs:
  publish:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    env:
      IMAGE: ${{ vars.IMAGE }}
      MAINTAINER: ${{ vars.MAINTAINER }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check the variables and the tag
        run: |
          : "${IMAGE:?set this repository variable}" "${MAINTAINER:?set this repository variable}"
          grep -qF "project(anel VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt ||
            { echo "The tag $GITHUB_REF_NAME does not match the version in CMakeLists.txt." >&2; exit 1; }
      - uses: mamba-org/setup-micromamba@v3
      - name: Build on Debian 13
        run: |
          docker run --rm --env MAINTAINER --volume "$PWD:/anel" --workdir /anel \
            --volume "$(command -v micromamba):/usr/local/bin/micromamba" debian:trixie sh -ec '
            ./dev install ca-certificates
            ./dev install build package dist
            PATH=/anel/build/tools/toolchain/bin:$PATH
            git config --global --add safe.directory /anel
            cmake --preset release -DANEL_TESTS=OFF -DANEL_MAINTAINER="$MAINTAINER"
            ./dev dist'
      - name: Push the image
        env:
          REGISTRY_USER: ${{ vars.REGISTRY_USER || github.actor }}
          REGISTRY_TOKEN: ${{ secrets.REGISTRY_TOKEN }}
        run: |
          version=${GITHUB_REF_NAME#v}
          docker login "${IMAGE%%/*}" --username "$REGISTRY_USER" --password-stdin <<<"$REGISTRY_TOKEN"
          for processor in amd64 arm64; do
            docker load --input "build/dist/anel-$version-image-$processor.tar.gz"
            docker tag "localhost/anel:$version" "$IMAGE:$version-$processor"
            docker push "$IMAGE:$version-$processor"
          done
          docker buildx imagetools create --tag "$IMAGE:$version" "$IMAGE:$version"-{amd64,arm64}
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" build/dist/* --verify-tag --notes "CHANGELOG.md lists the changes."
