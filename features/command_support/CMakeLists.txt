# What the commands of several features share.
target_sources(commands PRIVATE files_of_root.cpp this_machine.cpp)
