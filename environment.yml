# Everything that `./dev up` and `./dev test` need, on any Linux and without root:
#
#   micromamba create -f environment.yml && micromamba activate anel
#
# conda-forge has no libnats, so this build cannot replicate across machines.
name: anel
channels:
  - conda-forge
  - nodefaults
dependencies:
  # The programs
  - gxx >=16
  - binutils
  - cmake >=4.4
  - make
  - ninja
  - pkg-config
  - zeromq
  - cppzmq
  - msgpack-cxx
  - libboost-devel
  - prometheus-cpp
  - nlohmann_json
  - isa-l
  - xxhash
  - openssl
  - zstd
  - zlib
  # The tests
  - python >=3.11
  - pyzmq
  - msgpack-python
  - gevent
  - pyyaml
  - curl
  - jq
