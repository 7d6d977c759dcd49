# What the commands of several features share.
target_sources(commands PRIVATE chosen_ring.cpp files_of_root.cpp this_machine.cpp)
