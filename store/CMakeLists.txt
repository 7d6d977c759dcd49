# What keeps a log. README.md has a map of these folders.
#
# They are compiled together, because each compiler run spends several seconds on the same headers and templates.
# tests/layout/layering_test.py, not the linker, keeps them in their order.

# Every build can parse ANEL_LEDGER, and recognize a replica's folder.
set(for_every_build replication/engine_address.cpp replication/replica/replica_folder.cpp)
anel_module(store read search retention keys verify repair mirror export signing backup erase ${for_every_build}
            HOT read search export UNITS 2
            USES ring_ledger ring_transport common_json OpenSSL::Crypto PkgConfig::xxhash)

# The replicated ledger. The simulator runs it without NATS.
set(needs_libnats replication/nats replication/replica/own_log.cpp)
anel_module(store_replication replication EXCEPT ${for_every_build} ${needs_libnats} USES store PkgConfig::zstd)
if(with_nats)
  anel_module(store_nats ${needs_libnats}
              USES store_replication common_http_client nlohmann_json::nlohmann_json Boost::headers OpenSSL::SSL ${NATS_LIBRARY})
  target_include_directories(store_nats SYSTEM PUBLIC ${NATS_INCLUDE_DIR})
endif()
