# Key files in the data folder, and the permissions of each key.
add_library(ring_keys STATIC client_folder.cpp key_files.cpp key_set.cpp shared_key_files.cpp)
target_link_libraries(ring_keys PUBLIC anel_common ring_ledger PkgConfig::zmq PRIVATE fmt::fmt)
