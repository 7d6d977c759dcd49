# Keys: their files in the data folder, and what the owner of each may do.
add_library(ring_keys STATIC client_folder.cpp client_keys.cpp key_files.cpp key_set.cpp shared_key_files.cpp)
target_link_libraries(ring_keys PUBLIC anel_common ring_ledger PkgConfig::zmq PRIVATE fmt::fmt)
