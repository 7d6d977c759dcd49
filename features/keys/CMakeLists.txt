# Key files in the data folder, the permissions of each key, and the command key.
target_sources(ring_shared PRIVATE client_folder.cpp key_files.cpp one_time_key.cpp key_set.cpp shared_key_files.cpp)
target_sources(commands PRIVATE commands/key.cpp commands/key_change.cpp)
