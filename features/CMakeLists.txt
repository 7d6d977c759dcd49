# Each feature adds its sources to the targets of programs/CMakeLists.txt.
foreach(feature settings command_support reading search feed retention keys repair monitoring backup erasure signing replication)
  add_subdirectory(${feature})
endforeach()
